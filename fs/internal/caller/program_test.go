package caller

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for line, want := range map[string]Program{
		"/usr/bin/ls -l":           {"ls", Lists, 0},
		"-bash":                    {"bash", Lists, 0},
		"python3 ./head":           {"python3", Unknown, 0},
		"busybox":                  {"busybox", Unknown, 0},
		"busybox wc -c":            {"wc", Unknown, 0},
		"busybox cat":              {"cat", Streams, 0},
		"coreutils head -n -1":     {"head", NeedsSize, 0},
		"cp a b":                   {"cp", Streams, 0},
		"cp --sparse=always a b":   {"cp", NeedsSize, 0},
		"gawk -l readfile":         {"gawk", Unknown, 0},
		"head":                     {"head", Streams, 0},
		"head -n":                  {"head", Streams, 0},
		"head -5 -- -n-1":          {"head", Streams, 0},
		"head values -qn-5":        {"head", NeedsSize, 0},
		"head --li -5":             {"head", NeedsSize, 0},
		"head --bytes=-1K":         {"head", NeedsSize, 0},
		"tail -f -n 100000 values": {"tail", Tails, 0},
		"uu-tail -f":               {"tail", Tails, 0},
		"tail -20f":                {"tail", Tails, 0},
		"tail -c 5 -n 7":           {"tail", Tails, 0},
		"tail -n +5":               {"tail", Streams, 0},
		"tail +5c":                 {"tail", Streams, 5},
		"tail -c+5":                {"tail", Streams, 5},
		"tail -fc100":              {"tail", Tails, 100},
		"tail -c -100":             {"tail", Tails, 100},
		"tail -100c":               {"tail", Tails, 100},
		"tail -3b":                 {"tail", Tails, 3 * 512},
		"tail --bytes 2k":          {"tail", Tails, 2048},
		"tail --bytes=2MB":         {"tail", Tails, 2_000_000},
		"tail -c 1GiB":             {"tail", Tails, 1 << 30},
		"tail -c 99Y":              {"tail", Tails, math.MaxInt64},
		"tail -c 0x10":             {"tail", Tails, math.MaxInt64},

		"coreutils --coreutils-prog=tail -c 9":                       {"tail", Tails, 9},
		"coreutils --coreutils-prog-shebang=tail /usr/bin/tail -c 9": {"tail", Tails, 9},
	} {
		if got := parse(strings.Fields(line)); got != want {
			t.Errorf("%s: %+v, want %+v", line, got, want)
		}
	}
}

func TestBusyboxTail(t *testing.T) {
	for args, want := range map[string]int64{"values": 15 << 16, "-n 1000": 1007 << 16, "-c 7": 7, "-n 99E": math.MaxInt64 >> 16 << 16} {
		if got := busyboxTail(parse(strings.Fields("tail "+args)), strings.Fields(args)); got.Reach != want {
			t.Errorf("%s reaches %d bytes, want %d", args, got.Reach, want)
		}
	}
}

func TestProgram(t *testing.T) {
	if got := ID(os.Getpid()).Program(); got != (Program{Name: filepath.Base(os.Args[0])}) {
		t.Errorf("this test is %+v", got)
	}
	if got := ID(0).Program(); got != (Program{}) {
		t.Errorf("an invisible process is %+v", got)
	}
}
