package promises

import (
	"fmt"
	"strings"
	"testing"
)

// TestTombstoneAmongOtherKeys: a tombstone erases a key that was written through the same file, wherever other keys are.
func TestTombstoneAmongOtherKeys(t *testing.T) {
	t.Parallel()
	m := current.create(t, t.TempDir(), "-c num.partitions=2 -c log.cleanup.policy=compact data")
	defer m.stop()
	write := func(topic, prefix string, keys int) {
		var lines strings.Builder
		for n := range keys {
			fmt.Fprintf(&lines, "%s%d\tvalue\n", prefix, n)
		}
		m.write("topics/"+topic+"/write.tsv", lines.String())
	}
	for _, test := range []struct {
		topic   string
		change  func()
		warning string
	}{
		{"grown", func() { check(t, mkdir(m.path("grown-2"))) }, "a tombstone may miss its key"},
		{"pinged", func() {
			m.write("pinged-0/write.tsv", "ping\t1\n")
			m.write("pinged-1/write.tsv", "ping\t1\n")
		}, "a tombstone may miss its key"},
		{"long-grown", func() {
			check(t, mkdir(m.path("long-grown-2")))
			write("long-grown", "later", 1000)
		}, "a tombstone may miss an old key"},
	} {
		dir := "topics/" + test.topic
		check(t, mkdir(m.path(dir)))
		write(test.topic, "early", 30)
		test.change()
		m.write(dir+"/write.tsv", "last\tvalue\n")
		m.write(dir+"/write.tsv", "last\t\\N\n")
		checkEqual(t, "the erased keys of "+test.topic, m.glob(dir+"/keys/last"), nil)
		if got := string(m.read("errors")); !strings.Contains(got, dir+"/write.tsv: warning: "+test.warning) {
			t.Errorf("%s: errors lacks %q:\n%s", test.topic, test.warning, got)
		}
	}
}
