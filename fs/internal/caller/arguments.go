package caller

import (
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
)

// count is how much head or tail is asked for.
type count struct {
	number string // with its sign and unit
	bytes  bool   // else lines
}

// lastCount returns the count in the arguments of head or tail.
func lastCount(args []string) count {
	c := count{number: "10"}
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		var option byte
		var value string
		switch arg := args[i]; {
		case strings.HasPrefix(arg, "--"):
			var name string
			if name, value, _ = strings.Cut(arg[2:], "="); name != "" && strings.HasPrefix("bytes", name) {
				option = 'c'
			} else if name != "" && strings.HasPrefix("lines", name) {
				option = 'n'
			}
		case len(arg) > 1 && (arg[0] == '-' || arg[0] == '+' && i == 0) && arg[1] >= '0' && arg[1] <= '9': // as in tail -20c
			number := strings.TrimRight(strings.TrimPrefix(arg, "-"), "clf")
			c = count{number, strings.ContainsAny(arg, "bc")}
		case strings.HasPrefix(arg, "-"):
			if at := strings.IndexAny(arg, "cn"); at > 0 {
				option, value = arg[at], arg[at+1:]
			}
		}
		if option != 0 && value == "" && i+1 < len(args) {
			i++
			value = args[i]
		}
		if option != 0 {
			c = count{strings.TrimSpace(value), option == 'c'}
		}
	}
	return c
}

// atMost returns the largest number that a count can mean, or math.MaxInt64 if it can't be parsed.
func (c count) atMost() int64 {
	number, factor := strings.TrimLeft(c.number, "+-"), uint64(1)
	if digits, ok := strings.CutSuffix(number, "b"); ok {
		number, factor = digits, 512
	} else if strings.ContainsAny(strings.ToUpper(number[max(len(number)-1, 0):]), "KMGTPE") {
		number += "iB"
	}
	n, err := humanize.ParseBytes(number)
	if err != nil || n > math.MaxInt64/factor {
		return math.MaxInt64
	}
	return int64(n * factor)
}

// headUse returns the use of head. To leave out the last lines, it counts back from the size.
func headUse(args []string) Use {
	if strings.HasPrefix(lastCount(args).number, "-") {
		return NeedsSize
	}
	return Streams
}

// tailUse returns the use and the reach of tail. It finds lines by reading backwards, which needs no reach.
func tailUse(args []string) (Use, int64) {
	switch c := lastCount(args); {
	case strings.HasPrefix(c.number, "+") && c.bytes:
		return Streams, c.atMost()
	case strings.HasPrefix(c.number, "+"):
		return Streams, 0
	case c.bytes:
		return Tails, c.atMost()
	}
	return Tails, 0
}

// busyboxTail corrects the reach for the tail of busybox. It jumps back 64 KiB for each line, and for at least 15.
func busyboxTail(p Program, args []string) Program {
	const perLine = 64 << 10
	if c := lastCount(args); !c.bytes {
		p.Reach = min(c.atMost()|15, math.MaxInt64/perLine) * perLine
	}
	return p
}

// hasOption reports whether an argument begins with a prefix.
func hasOption(args []string, prefix string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, prefix) })
}
