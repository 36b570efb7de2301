package fs

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

func textLog(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }

func checkCount(t *testing.T, log string, want map[string]int) {
	t.Helper()
	for text, n := range want {
		if got := strings.Count(log, text); got != n {
			t.Errorf("the log has %q %d times, want %d:\n%s", text, got, n, log)
		}
	}
}

// sizeScript defines the commands of TestWhoGetsAnEstimate. is prints whether a number is the length of a view.
const sizeScript = `cd "$0"; V=t-0/values; is() { [ "$1" = 120000 ] && echo exact || echo estimate; }; `

// TestWhoGetsAnEstimate runs real programs on logs with 20,000 lines that are never measured at once. Each log has
// between 200 and 300 KB.
func TestWhoGetsAnEstimate(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "bash", "flock", "tac")
	dir := storeToMeasure(t)
	const one, plenty = 300_000, 1 << 30
	for name, test := range map[string]struct {
		opts         Options
		limits       limits
		root         bool
		script, want string
		log          map[string]int
	}{
		"known": {
			limits: limits{plenty, plenty}, want: "estimate 10000 29999 999 estimate",
			script: `is $(du -b $V); head -n 1 $V; tail -n 1 $V; tail -c 4 < $V; is $(du -b $V)`,
		},
		"unknown": {limits: limits{plenty, plenty}, script: `is $(stat -c %s $V); is $(du -b $V)`, want: "exact exact"},
		"one open file": {
			limits: limits{plenty, 0}, want: "29999 exact 29999",
			script: `exec 3< $V; tail -n 1 <&3; is $(stat -c %s - <&3); tac /dev/fd/3 | sed -n 1p`,
		},
		"budget": {
			limits: limits{plenty, one}, want: "exact 180000 estimate estimate exact", log: map[string]int{"--exact-sizes": 1, "program=stat": 1},
			script: `is $(stat -c %s $V); stat -c %s t-0/records.tsv; is $(stat -c %s t-1/values); is $(stat -c %s t-2/values); is $(wc -c < t-2/values)`,
		},
		"over the limit": {
			want: "estimate 20000 File too large 19995 120000", log: map[string]int{"program=stat": 1, "program=tac": 1},
			script: `is $(stat -c %s - < $V); wc -l < t-1/values; tac $V 2>&1 | sed 's/.*: //;q'; head -n -5 $V | wc -l; tail -c 1G t-2/values | wc -c`,
		},
		"exact sizes": {
			opts: Options{ExactSizes: true}, want: "locked exact 0",
			script: `flock $V flock -n $V true || echo locked; is $(du -b t-1/values); grep -c 'values": false' t-2/status.json`,
		},
		"files of others": {
			limits: limits{plenty, 0}, want: "estimate exact",
			script: `exec 3< $V; is $(exec 3<&-; stat -L -c %s /proc/$$/fd/3); is $(stat -L -c %s /dev/fd/3)`,
		},
		"more names": {
			opts: Options{EstimateFor: []string{"stat"}}, limits: limits{plenty, plenty}, want: "estimate exact",
			script: `is $(stat -c %s $V); is $(wc -c < $V)`,
		},
		"all": {opts: Options{EstimateFor: []string{"all"}}, limits: limits{plenty, plenty}, script: `is $(stat -c %s - < $V)`, want: "estimate"},
		"none": {
			opts: Options{EstimateFor: []string{"none", "find"}}, limits: limits{plenty, plenty}, want: "estimate exact",
			script: `is $(find $V -printf %s); is $(du -b $V)`,
		},
		"the kernel checks modes": {
			opts: Options{AllowOther: true}, limits: limits{plenty, plenty}, root: true, want: "10000 estimate exact",
			script: `perl -e 'require POSIX; POSIX::read(POSIX::open($ARGV[0]), $b, 6); print $b' $V; is $(du -b $V); is $(stat -c %s $V)`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if test.root {
				fixture.Require(t, "root", "perl")
			}
			var log fixture.Buffer
			test.opts.Log = textLog(&log)
			m := mountToMeasure(t, dir, test.opts, test.limits)
			// Only another process may use the mount: this one would wait for itself.
			out, _ := exec.Command("bash", "-c", sizeScript+test.script, m.Point()).CombinedOutput() // the output has errors
			if got := strings.Join(strings.Fields(string(out)), " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
			checkCount(t, log.String(), test.log)
		})
	}
}

// storeToMeasure returns a store with three partitions, and without text indexes.
func storeToMeasure(t *testing.T) string {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	if err := s.CreateTopic("t", 3, nil); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for n := range 20_000 {
		lines = append(lines, fmt.Sprint(10_000+n))
	}
	for _, p := range s.Partitions() {
		teststore.Produce(t, p, lines...)
	}
	err := s.Close()
	indexes, _ := filepath.Glob(filepath.Join(dir, "t-*", "*text")) // the pattern is valid
	for i := 0; i < len(indexes) && err == nil; i++ {
		err = os.Remove(indexes[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func mountToMeasure(t *testing.T, dir string, opts Options, most limits) *Mount {
	s := teststore.Open(t, dir, logstore.Options{ReadOnly: true, MeasureAtOnce: 1})
	usual := diskLimits
	diskLimits = most
	m, err := New(local.New(s), filepath.Join(t.TempDir(), "mnt"), opts)
	diskLimits = usual
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Detach(); err != nil {
			t.Error(err)
		}
		m.Wait()
	})
	return m
}
