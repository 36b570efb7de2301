package main

import (
	"regexp"
	"strings"
	"testing"
)

// stubGo has one package. Like gotest, it runs the test only if the progress file is empty. It runs $DURING with each test, and fails
// the steps that match $FAIL.
const stubGo = `#!/usr/bin/env bash
case "$*" in
version) exit ;;
list*) echo klogfs/p; exit ;;
*FuzzA*) step=FuzzA ;;
*FuzzB*) step=FuzzB ;;
*-race*) step=race ;;
*) step=tests ;;
esac
file=/dev/null
for arg; do [[ $arg != -progress=* ]] || file=${arg#*=}; done
[ ! -s "$file" ] || exit 0
echo "ran $step with $KLOGFS_SEED"
eval "$DURING"
[[ ! $step =~ ${FAIL:-nothing} ]] && echo "klogfs/p TestA" > "$file"
`

var ranStep = regexp.MustCompile(`(?m)^ran (\w+) with (\d*)$`)

// TestSoak runs the real Makefile with a stub for go. A soak keeps its seed and its progress until the product changes.
func TestSoak(t *testing.T) {
	p := newProject(t, "Makefile", ".gitignore", "internal/tools/soak.sh", "internal/tools/tmpdir.sh")
	p.write("stubs/go", stubGo)
	p.write("stubs/date", "#!/bin/sh\necho $NOW\n")
	p.write("p/p_test.go", "func FuzzA(\nfunc FuzzB(\n")
	for _, name := range strings.Fields("go.mod go.sum p/p.go p/embedded.md p/testdata/a internal/test/a.go docs/speed.md README.md") {
		p.write(name, "")
	}
	const all = "tests race FuzzA FuzzB"
	for _, c := range []struct {
		command, steps, seed string
		passes               bool
		says                 string
	}{
		{"git init -q && git add . && NOW=1 FAIL='race|FuzzA' make soak", all, "1", false, "Beginning a soak"},
		{"echo | tee -a p/p_test.go p/testdata/a internal/test/a.go docs/speed.md README.md; NOW=2 make soak", "race FuzzA", "1", true, "1 tests, 0 tests with"},
		{"make soak && ! git status --porcelain | grep -F .soak", "", "", true, "The soak has passed"},
		{"make test race fuzz", all, "", true, ""},
		{"make soak KLOGFS_SEED=7", all, "7", true, ""},
		{"make soak FUZZTIME=1x", all, "1", true, ""},
		{"make soak RACEFLAGS=-short=false", all, "1", true, ""},
		{"KLOGFS_REQUIRE= make soak", all, "1", true, ""},
		{"REFEREE_ROUTE=x make soak", all, "1", true, ""},
		{"make soak", "", "", true, "Resuming"},
		{"echo >> p/p.go; NOW=3 make soak", all, "3", true, "has changed"},
		{"echo >> go.sum; NOW=4 make soak", all, "4", true, "has changed"},
		{"rm p/embedded.md; NOW=5 make soak", all, "5", true, "has changed"},
		{"touch p/new.go; NOW=6 DURING='echo >> p/new.go' make soak", all, "6", false, "changed during the soak"},
		{`: > p/new.go; NOW=7 DURING='[ $step != FuzzB ] || kill -INT $PPID' env --default-signal=INT make soak`, all, "7", false, "Beginning"},
		{"make soak", "FuzzB", "7", true, "and 1 fuzz targets"},
		{"make clean; NOW=8 make soak", all, "8", true, "Beginning"},
	} {
		out, err := p.run(c.command)
		var steps []string
		for _, match := range ranStep.FindAllStringSubmatch(out, -1) {
			steps = append(steps, match[1])
			if match[2] != c.seed {
				t.Errorf("%s: %s, want the seed %q", c.command, match[0], c.seed)
			}
		}
		if strings.Join(steps, " ") != c.steps || (err == nil) != c.passes || !strings.Contains(out, c.says) {
			t.Fatalf("%s: %v, want the steps %q and the text %q:\n%s", c.command, err, c.steps, c.says, out)
		}
	}
}
