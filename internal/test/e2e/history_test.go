package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// TestHistory: each time that history prints works as --as-of, also in a copy. There, each command warns of the service's times.
func TestHistory(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.Bucket.KeepVersions(false)
	s.must(`klogfs topic create $OLD --topic gone --partitions 4; klogfs topic create $OLD --topic purged --partitions 4
		add() { for p in 0 1 2 3; do seq 5 | klogfs produce --partition $p $OLD $1; done; mirror --once $OLD $B; }
		purge() { klogfs delete-records $OLD --topic purged --until now; mirror --once $OLD $B; }
		add gone; add purged; purge; add purged; add purged; purge; add gone
		klogfs topic delete $OLD --topic gone; mirror --once $OLD $B`)
	const goBack = `klogfs history $flag $B > list; cat list >&2
		for at in $(awk '$2 == "to" { print $1, $3 }' list); do klogfs topic list $flag --as-of $at $B > /dev/null; done
		sed -n 's/:.*go back with//p' list | while read -r topic flags; do klogfs cat --count $flags $B $topic; done | xargs echo counts`
	out := s.must("flag=; "+goBack, "counts 20 40 40")
	if strings.Contains(out, "opened=") || strings.Contains(out, "disagree") {
		t.Error(out)
	}
	s.must("klogfs history --json $B", `"states":\d+`, `"topic":"gone","reason":"deleted topic","asOf":"`)
	s.exits(1, "KLOGFS_KEY_FILE= klogfs history $B", "give --key-file")
	s.exits(2, "klogfs history old", "s3://BUCKET/PREFIX")

	for _, key := range s.Bucket.Keys() {
		if strings.HasSuffix(key, "states/999999999998") {
			s.Bucket.Overwrite("copy"+strings.TrimPrefix(key, "prod"), s.Bucket.Content(key))
		}
	}
	s.Bucket.Advance(10 * time.Minute)
	for _, key := range s.Bucket.Keys() {
		if name, ok := strings.CutPrefix(key, "prod"); ok && s.Bucket.Content("copy"+name) == nil {
			s.Bucket.Overwrite("copy"+name, s.Bucket.Content(key))
		}
	}
	inCopy := "B=" + s.Address("copy") + "; "
	s.must(inCopy+"flag=--trust-state-times; "+goBack, "counts 20 40 40")
	s.must(inCopy+"klogfs history $B", "warning: .*--trust-state-times")
	commands := []string{"cat $B gone", "top -n 1 --interval 100ms $B", "log-dirs --json $B", "topic list $B", "check $B", "restore $B new"}
	for _, command := range commands {
		s.must(inCopy+"klogfs "+command+" --as-of $(date -Is -d 5sec)", "warning: .*--trust-state-times.* state=states/999999999998")
	}
	s.exits(1, inCopy+"klogfs restore --trust-state-times --as-of now --topic none $B x", `--as-of \S+Z --trust-state-times lists`)
}

// TestHistoryWithoutNewestLayers: history lists the earlier deletions. With versions, its advice needs no trust.
func TestHistoryWithoutNewestLayers(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.Bucket.KeepVersions(false)
	s.must(`for topic in gone stays; do klogfs topic create $OLD --topic $topic; seq 5 | klogfs produce $OLD $topic; done
		mirror --once $OLD $B; klogfs topic delete $OLD --topic gone; mirror --once $OLD $B`)
	intact := s.Bucket.Keys()
	s.must("seq 5 | klogfs produce $OLD stays; mirror --once $OLD $B")
	for _, key := range s.Bucket.Keys() {
		if strings.Contains(key, "/data/") && !slices.Contains(intact, key) {
			s.Bucket.Remove(key)
		}
	}
	s.Bucket.Expire()
	s.must(`klogfs history $B > list 2> warning; cat list warning
		echo counts $(klogfs cat --count $(grep -o -e '--as-of .*' list) $B gone) $(klogfs cat --count $(grep -o -e '--as-of .*Z' warning) $B stays)`,
		"Z: later deletions aren't listed", "counts 5 5")
}
