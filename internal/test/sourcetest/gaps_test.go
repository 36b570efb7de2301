package sourcetest

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/daemon"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore/view"
)

// All sources tell the gaps of a broker's cleaner from the offsets of its markers and aborted records.
func TestGaps(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	disk, address, point := fixture.Unpack(t, "logs"), kafkatest.ReserveAddr(t), t.TempDir()
	startKlogfs(t, "serving on", "serve", "--listen", address, disk)
	startKlogfs(t, daemon.MountedPrefix, "mount", "kafka://"+address, point)
	for _, name := range []string{disk, "kafka://" + address, point} {
		for topic, want := range map[string]bool{"compacted": true, "txn": false} {
			t.Run(topic, func(t *testing.T) {
				s := &site{t: t, ctx: t.Context(), name: name}
				logs, err := s.open(true).Watch(source.Topics{topic}).Logs(s.ctx)
				s.must(err)
				if got := s.hasGap(logs[0]); got != want {
					t.Errorf("%s: got %v, want %v", name, got, want)
				}
			})
		}
	}
}

// hasGap reads a log in its smallest parts, and reports whether any has a gap.
func (s *site) hasGap(log source.State) (hasGap bool) {
	d, only := batch.NewDecoding(), view.Everything()
	defer d.Release()
	only.From = 0
	only.To = log.End
	for only.From < only.To {
		part, err := log.Read(s.ctx, only, 1)
		s.must(err)
		for _, err := range part.Batches(d) {
			s.must(err)
		}
		hasGap = hasGap || part.HasGap()
		only.From = max(part.Next, only.From+1)
	}
	return hasGap
}
