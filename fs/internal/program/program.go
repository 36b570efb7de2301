// Package program tells from /proc what a caller is: which program it runs, whether it has DuckDB, and whether it is being killed.
//
// Only programs that are known to work with an estimated file size are listed. The opposite list can't exist: most programs
// that need exact sizes are called python3, node or java.
package program

import (
	"fmt"
	"os"
	"path"
	"strings"
)

// Use is what a program does with the size of a file.
type Use int

const (
	// Unknown programs may compute with the size.
	Unknown Use = iota
	// Lists means that the program only shows the size, or compares it with 0, unless it has the file open.
	Lists
	// Streams means that the program reads on until a read finds the end.
	Streams
	// Tails means that the program also reads from a position before the end.
	Tails
	// NeedsSize means that the program is wrong without the exact size, and reads the whole file anyway.
	NeedsSize
)

// Program is a running program.
type Program struct {
	// Name is "" if the process can't be seen.
	Name string
	Use  Use
	// Reach is how far the program jumps because of its arguments, in bytes: back from the end if it Tails, else forward
	// from the start. An estimate only works if the text is longer.
	Reach int64
}

// uses has the known programs, with their usual arguments. They may be GNU's, busybox's or those of uutils.
var uses = map[string]Use{
	"ls": Lists, "find": Lists, "du": Lists, "tree": Lists,
	"sh": Lists, "ash": Lists, "bash": Lists, "dash": Lists, "fish": Lists, "ksh": Lists, "zsh": Lists,
	"cat": Streams, "head": Streams, "cp": Streams, "dd": Streams, "grep": Streams, "sed": Streams, "jq": Streams,
	"awk": Streams, "gawk": Streams, "mawk": Streams,
	"tail": Tails, "less": Tails,
}

// Of returns the program that a thread runs. The name comes from the command line, because threads and scripts choose
// their own comm: a Python script may be called head.
func Of(thread uint32) Program {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", thread))
	if err != nil || len(line) == 0 {
		return Program{}
	}
	p := parse(strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00"))
	if p.Name == "tail" && p.Use == Tails && isBusybox(thread) {
		p = busyboxTail(p, strings.Split(string(line), "\x00")[1:])
	}
	return p
}

// parse returns the program for a command line.
func parse(args []string) Program {
	name := strings.TrimPrefix(path.Base(args[0]), "-") // of a login shell
	if (name == "busybox" || name == "coreutils") && len(args) > 1 {
		if _, applet, ok := strings.Cut(args[1], "--coreutils-prog-shebang="); ok && len(args) > 2 {
			return parse(append([]string{applet}, args[3:]...)) // after the path of the script
		}
		return parse(append([]string{strings.TrimPrefix(args[1], "--coreutils-prog=")}, args[2:]...))
	}
	p := Program{Name: name, Use: uses[name]}
	switch name {
	case "head":
		p.Use = headUse(args[1:])
	case "tail":
		p.Use, p.Reach = tailUse(args[1:])
	case "cp": // to make holes, it may first give the copy the size of the file
		if hasOption(args[1:], "--sp") {
			p.Use = NeedsSize
		}
	case "awk", "gawk": // the extension readfile reads as many bytes as the size says
		if hasOption(args[1:], "-l") || hasOption(args[1:], "--lo") || strings.Contains(strings.Join(args, " "), "@load") {
			p.Use = Unknown
		}
	}
	return p
}

// isBusybox reports whether a thread runs busybox, or may do so.
func isBusybox(thread uint32) bool {
	exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", thread))
	return err != nil || strings.HasPrefix(path.Base(exe), "busybox")
}
