// Package usertext takes text from people, and shows it to people.
//
// Every file that klogfs parses is UTF-8. Byte order marks, CRLF and blank lines make no difference, and another encoding
// is refused by name. Text that klogfs prints can't send commands to a terminal or a shell.
package usertext
