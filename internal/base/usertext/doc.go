// Package usertext takes text from people, and shows it to people.
//
// Every file that klogfs parses is UTF-8, or UTF-16 with a byte order mark. Marks, CRLF and blank lines make no difference.
// Text that klogfs prints can't send commands to a terminal or a shell.
package usertext
