package fs

import (
	"os/exec"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// TestSizesOfTopics is like TestWhoGetsAnEstimate, for all three partitions together.
func TestSizesOfTopics(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "bash", "tac", "perl")
	dir := storeToMeasure(t)
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "small", nil), "x")
	teststore.Close(t, s)
	const one, plenty = 300_000, 1 << 30
	const script = `cd "$0"; V=topics/t/values; try() { "$@" 2>&1 | grep -o 'File too large'; }; `
	for name, test := range map[string]struct {
		opts         Options
		limits       limits
		script, want string
	}{
		"within": {limits: limits{plenty, plenty}, script: `stat -c %s $V; wc -c < $V; tail -n 1 $V; cat errors`, want: "360000 360000 29999"},
		"streams": {
			limits: limits{0, 0}, script: `head -n 1 $V; cat $V | wc -l; grep -c 7777 $V; cat errors; perl -ne 'END { print $. }' $V`,
			want: "10000 60000 6 60000",
		},
		"beyond": {
			limits: limits{one, one}, want: "1 " + strings.Repeat("File too large ", 3) + "time/ follow",
			script: `echo $(($(stat -c %s $V) > 360000)); try wc -c $V; try tail -n 1 $V; try tac $V; tail -n 1 errors | grep -o -e time/ -e follow`,
		},
		"by name": { // a glob takes a failed stat for a missing file
			limits: limits{one, one}, want: "found File too large",
			script: `perl -e 'print "found " if -f "'$V'"'; try perl -e 'open F, "'$V'"; seek F, -6, 2; read F, $_, 6 or die $!'`,
		},
		"opened later": { // the limit of all sizes by name is reached, but not that of the open file
			limits: limits{plenty, plenty}, want: "File too large", opts: Options{EstimateFor: []string{"stat"}},
			script: `try perl -e 'open F, "'$V'"; sysseek F, $ARGV[0] - 6, 0; sysread F, $_, 6 or die $!' $(stat -c %s $V)`,
		},
		"listed":      {limits: limits{0, 0}, script: `ls topics/t | grep -c -e values -e records -e ^decoded -e time`, want: "5"},
		"grep":        {script: `grep x topics/small/values`, want: "x"}, // if the size fell, grep would see a hole
		"exact sizes": {opts: Options{ExactSizes: true}, script: `du -b $V | cut -f 1; tail -n 1 $V`, want: "360000 29999"},
		"estimates":   {opts: Options{EstimateFor: []string{"all"}}, limits: limits{plenty, plenty}, script: `try tail -n 1 $V`, want: "File too large"},
	} {
		t.Run(name, func(t *testing.T) {
			m := mountToMeasure(t, dir, test.opts, test.limits)
			out, _ := exec.Command("bash", "-c", script+test.script, m.Point()).CombinedOutput() // the output has errors
			if got := strings.Join(strings.Fields(string(out)), " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
