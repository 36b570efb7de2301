package sourcetest

import (
	"cmp"
	"fmt"
	"strings"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

func testLog(s *site) {
	s.create(1)
	log := s.log(0)
	is(s, [2]int64{0, 0})(s.bounds(0))
	s.fails(errorOf(log.OffsetForTime(s.ctx, at(0))), layout.ErrNoRecord)

	s.produce(0, 10, 30, 20, 40)
	is(s, [2]int64{0, 4})(s.bounds(0))
	for timestamp, want := range map[int64]int64{0: 0, at(10): 0, at(10) + 1: 1, at(20): 1, at(40): 3} {
		is(s, want)(log.OffsetForTime(s.ctx, timestamp))
	}
	s.fails(errorOf(log.OffsetForTime(s.ctx, at(40)+1)), layout.ErrNoRecord)

	s.fails(errorOf(log.DeleteRecords(s.ctx, 5)), partition.ErrOffsetOutOfRange)
	is[int64](s, 2)(log.DeleteRecords(s.ctx, 2))
	is[int64](s, 2)(log.DeleteRecords(s.ctx, 1))
	is(s, [2]int64{2, 4})(s.bounds(0))
	is[int64](s, 2)(log.OffsetForTime(s.ctx, at(10)))
	is[int64](s, 4)(log.DeleteRecords(s.ctx, -1))

	s.must(s.Configure(s.ctx, s.topic, map[string]string{"cleanup.policy": "compact"}))
	s.fails(errorOf(log.DeleteRecords(s.ctx, 4)), partition.ErrNotDeletable)
}

// await waits until a watcher shows some logs, in the form "t-0: 1 2; t-1:", and returns them. A source may take some seconds
// to notice a new topic or partition.
func (s *site) await(w source.Watcher, want string) (logs []source.State) {
	s.t.Helper()
	want = strings.ReplaceAll(want, "t-", s.topic+"-")
	fixture.Until(s.t, func() (err error) {
		logs, err = w.Logs(s.ctx)
		var all []string
		for _, log := range logs {
			values, failed := s.read(log)
			all, err = append(all, log.String()+":"+values), cmp.Or(err, log.Err, failed)
		}
		if got := strings.Join(all, "; "); err == nil && got != want {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
	return logs
}

// read returns the values of a log, with a space before each. It reads the smallest parts.
func (s *site) read(log source.State) (values string, err error) {
	d, only := batch.NewDecoding(), view.Everything()
	defer d.Release()
	only.To = log.End
	for only.From, err = log.LogStartOffset(s.ctx); err == nil && only.From < only.To; {
		part, err := log.Read(s.ctx, only, 1)
		if err != nil || part.Next <= only.From {
			return "", cmp.Or(err, fmt.Errorf("%s ends at %d, not at %d", log.TopicPartition, only.From, log.End))
		}
		for recs, err := range part.Batches(d) {
			if err != nil {
				return "", err
			}
			for r := new(batch.Record); recs.Next(r); {
				if only.Includes(r) && r.Offset < part.Next {
					values += " " + string(r.Value)
				}
			}
		}
		only.From = part.Next
	}
	return values, err
}

func testWatch(s *site) {
	byName, byPattern := s.Watch(source.Topics{s.topic}), s.Watch(source.Topics{s.topic + "*", s.topic})
	s.await(byName, "")
	s.await(byPattern, "")

	s.create(2)
	s.produce(0, 1, 2)
	s.produce(0, 3)
	s.await(byPattern, "t-0: 1 2 3; t-1:")
	before := s.await(byName, "t-0: 1 2 3; t-1:")
	is[int64](s, 1)(before[0].OffsetForTime(s.ctx, at(2)))
	s.fails(errorOf(before[0].OffsetForTime(s.ctx, at(4))), layout.ErrNoRecord)

	fixture.AwaitTick()
	s.produce(1, 4) // new records show at once
	after, err := byName.Logs(s.ctx)
	if s.must(err); len(after) != 2 || after[1].End != 1 || after[0] != before[0] {
		s.t.Errorf("the logs were %+v, and are %+v", before, after)
	}

	s.must(s.GrowTopic(s.ctx, s.topic, 3))
	s.produce(2, 5)
	s.await(byName, "t-0: 1 2 3; t-1: 4; t-2: 5")
	s.await(byPattern, "t-0: 1 2 3; t-1: 4; t-2: 5")
	is[int64](s, 1)(s.log(0).DeleteRecords(s.ctx, 1))
	s.await(s.Watch(source.Topics{s.topic}), "t-0: 2 3; t-1: 4; t-2: 5")
}

func testRecreated(s *site) {
	w := s.Watch(source.Topics{s.topic})
	s.create(1)
	s.produce(0, 1, 2)
	before := s.await(w, "t-0: 1 2")
	s.must(s.DeleteTopic(s.ctx, s.topic))
	s.create(1)
	s.produce(0, 3)
	after := s.await(w, "t-0: 3")
	t, err := s.Topic(s.ctx, s.topic)
	if is(s, t.ID)(after[0].TopicID, err); before[0].TopicID == t.ID {
		s.t.Errorf("both topics have the ID %s", t.ID)
	}
}

func testSample(s *site) {
	s.create(2)
	s.produce(1, 1, 2)
	s.must(s.CommitOffsets(s.ctx, s.topic, offsets{s.tp(1): 1}))
	sample, err := s.Sample(s.ctx)
	var got []string
	for _, p := range cmp.Or(sample, new(activity.Sample)).Partitions {
		if p.Topic == s.topic {
			got = append(got, fmt.Sprint(p.Number, p.End, p.Commits))
		}
	}
	is(s, []string{"0 0 []", "1 2 [{" + s.topic + " 1}]"})(got, err)
	is(s, []activity.Record{})(s.Newest(s.ctx, s.tp(0)))
	is(s, []activity.Record{
		{Offset: 1, Timestamp: at(2), Value: []byte("2"), ValueBytes: 1}, {Offset: 0, Timestamp: at(1), Value: []byte("1"), ValueBytes: 1},
	})(s.Newest(s.ctx, s.tp(1)))
	if info := s.Info(); info.Name != s.name || info.Readers < 1 || info.Slow() != (len(info.LogDirs) == 0) {
		s.t.Errorf("%s has the info %+v", s.name, info)
	}
}
