package caller

import (
	"os"
	"path"
	"slices"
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

// IsCat reports whether the program is cat, which never uses mmap(2).
func (p Program) IsCat() bool { return p.Name == "cat" }

// OnlyLists reports whether the program Lists, and is no shell. A shell's tests need to know whether a file is empty, and it opens
// files for other programs.
func (p Program) OnlyLists() bool { return slices.Contains(listers, p.Name) }

var listers = []string{"ls", "find", "du", "tree"}

// uses has the known programs, with their usual arguments. They may be GNU's, busybox's or those of uutils. Only programs that
// work with an estimated size are listed. The opposite list can't exist: most of those are called python3, node or java.
var uses = map[string]Use{
	"ls": Lists, "find": Lists, "du": Lists, "tree": Lists,
	"sh": Lists, "ash": Lists, "bash": Lists, "dash": Lists, "fish": Lists, "ksh": Lists, "zsh": Lists,
	"cat": Streams, "head": Streams, "cp": Streams, "dd": Streams, "grep": Streams, "sed": Streams, "jq": Streams,
	"awk": Streams, "gawk": Streams, "mawk": Streams,
	"tail": Tails, "less": Tails,
}

// Program returns the program that a thread runs. The name comes from the command line, because threads and scripts choose
// their own comm: a Python script may be called head.
func (id ID) Program() Program {
	line := id.read("cmdline")
	if line == "" {
		return Program{}
	}
	p := parse(strings.Split(strings.TrimSuffix(line, "\x00"), "\x00"))
	if p.Name == "tail" && p.Use == Tails && id.isBusybox() {
		p = busyboxTail(p, strings.Split(line, "\x00")[1:])
	}
	return p
}

// parse returns the program for a command line.
func parse(args []string) Program {
	name := strings.TrimPrefix(path.Base(args[0]), "-") // of a login shell
	for _, prefix := range []string{"uu-", "uu_"} {     // uutils, where it is installed beside GNU's commands
		name = strings.TrimPrefix(name, prefix)
	}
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
func (id ID) isBusybox() bool {
	exe, err := os.Readlink(id.path("exe"))
	return err != nil || strings.HasPrefix(path.Base(exe), "busybox")
}
