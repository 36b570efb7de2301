package clean

import (
	"math"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/internal/remote"
	"klogfs/logstore/segment"
)

// In a bucket, a pass downloads the log and uploads the result, which earlier states then keep. So passes are rare.
const (
	// remoteRatio is the least share of dirty bytes. A pass then writes less than twice the bytes that are new.
	remoteRatio = 0.5
	// remotePause is the least time from a pass to one that only max.compaction.lag.ms asks for. It is also the
	// longest time for which a log is skipped after errors.
	remotePause = 24 * time.Hour
)

// dueRemote is due for a log in a bucket.
func (d *dirtyLog) dueRemote() bool {
	if d.ratio() > max(d.log.Config().MinCleanableRatio, remoteRatio) {
		return true
	}
	since := config.SubMs(d.log.Shared.Now(), remote.Of(d.log.Env).CleanedAt.Load())
	// A clock that was set back far must not stop the cleaner.
	return d.overdue && (since >= remotePause.Milliseconds() || since < -remotePause.Milliseconds())
}

// overdueRemote is overdue for a segment in a bucket. It reads only the first batch of the first dirty segment, and
// only once.
func overdueRemote(s *segment.Segment, first bool, now, lag int64) (bool, error) {
	if lag == math.MaxInt64 || s.Size() == 0 {
		return false, nil
	}
	limit := config.SubMs(now, lag)
	newest, err := s.MaxTimestamp()
	if old := newest > 0 && newest < limit; err != nil || old || !first {
		return old, err
	}
	known := remote.Of(s.Env).FirstDirty.Load()
	if known == nil || known.Base != s.Base || known.Size != s.Size() {
		h, err := s.Header(0)
		if err != nil {
			return false, err
		}
		known = &remote.FirstBatch{Base: s.Base, Size: s.Size(), Timestamp: h.MaxTimestamp}
		remote.Of(s.Env).FirstDirty.Store(known)
	}
	return known.Timestamp > 0 && known.Timestamp < limit, nil
}
