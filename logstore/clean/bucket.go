package clean

import (
	"math"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/segment"
)

// In a bucket, a pass downloads the log and uploads the result, which earlier states then keep. So passes are rare.
const (
	// bucketRatio is the least share of dirty bytes. A pass then writes less than twice the bytes that are new.
	bucketRatio = 0.5
	// bucketPause is the least time from a pass to one that only max.compaction.lag.ms asks for. It is also the
	// longest time for which a log is skipped after errors.
	bucketPause = 24 * time.Hour
)

// dueInBucket is due for a log in a bucket.
func (d *dirtyLog) dueInBucket() bool {
	if d.ratio() > max(d.log.Config().MinCleanableRatio, bucketRatio) {
		return true
	}
	since := config.SubMs(d.log.Shared.Now(), d.log.Env.Bucket.CleanedAt.Load())
	// A clock that was set back far must not stop the cleaner.
	return d.overdue && (since >= bucketPause.Milliseconds() || since < -bucketPause.Milliseconds())
}

// overdueInBucket is overdue for a segment in a bucket. It reads only the first batch of the first dirty segment, and
// only once.
func overdueInBucket(s *segment.Segment, first bool, now, lag int64) (bool, error) {
	if lag == math.MaxInt64 || s.Size() == 0 {
		return false, nil
	}
	limit := config.SubMs(now, lag)
	newest, err := s.MaxTimestamp()
	if old := newest > 0 && newest < limit; err != nil || old || !first {
		return old, err
	}
	known := s.Env.Bucket.FirstDirty.Load()
	if known == nil || known.Base != s.Base || known.Size != s.Size() {
		h, err := s.Header(0)
		if err != nil {
			return false, err
		}
		known = &inbucket.FirstBatch{Base: s.Base, Size: s.Size(), Timestamp: h.MaxTimestamp}
		s.Env.Bucket.FirstDirty.Store(known)
	}
	return known.Timestamp > 0 && known.Timestamp < limit, nil
}
