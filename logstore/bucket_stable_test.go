package logstore_test

import (
	"errors"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/partition"
)

// As on a broker, an open transaction holds back the last stable offset until its marker, even if its records are deleted.
func TestBucketKeepsTransactionWhoseRecordsAreDeleted(t *testing.T) {
	m := openBucketMirror(t, newFakeBucket(memdisk.New()))
	m.addTopic(1, nil)
	add := func(opts batch.BuilderOptions, key []byte) {
		var b batch.Builder
		b.Begin(nil, opts)
		b.Append(1, key, make([]byte, 6), nil)
		raw, err := b.Finish()
		orFail(t, err)
		batch.SetBaseOffset(raw, m.log().EndOffset())
		batch.SetPartitionLeaderEpoch(raw, 0)
		appendFetched(t, m.log(), raw)
	}
	add(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, nil)
	orFail(t, m.log().Roll())
	add(batch.BuilderOptions{}, nil)
	orFail(t, m.FollowLogStarts(map[*partition.Log]int64{m.log(): 1}))
	m.state()
	follower := firstPartition(t, openBucketReader(t, m.bucket)).Log
	wantStable := func(want int64) {
		t.Helper()
		fresh := firstPartition(t, openBucketReader(t, m.state())).Log
		for _, log := range []*partition.Log{m.log(), fresh, follower} {
			orFail(t, log.Refresh())
			if got, err := log.LastStableOffset(); got != want || err != nil {
				t.Errorf("the last stable offset is %d, %v, not %d", got, err, want)
			}
		}
	}
	wantStable(1)
	add(batch.BuilderOptions{Producer: &batch.Producer{ID: 1, BaseSequence: -1}, Transactional: true, Control: true}, batch.ControlAbort.Key())
	wantStable(3)
}

func TestLogThatCannotBeOpenedIsNotEmpty(t *testing.T) {
	state := filledMirror(t, newLeader(1, 4), 200, nil).state()
	orFail(t, state.Remove(bucketDir+"/t-0/"+inbucket.SummaryFile))
	state.fail = failAll
	p := firstPartition(t, openBucketReader(t, state))
	errs := map[string]error{}
	_, errs["LastStableOffset"] = p.LastStableOffset()
	_, errs["RawFiles"] = p.RawFiles()
	_, errs["RawFile"] = p.RawFile("00000000000000000000.log")
	_, errs["Earliest"] = p.Earliest()
	_, errs["Latest"] = p.Latest()
	_, errs["OffsetForTime"] = p.OffsetForTime(0)
	_, errs["NewestOffsets"] = p.NewestOffsets(1)
	errs["Records"] = nil
	for _, err := range p.Records(0) {
		errs["Records"] = err
	}
	for name, err := range errs {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%s returns %v", name, err)
		}
	}
}
