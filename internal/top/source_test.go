package top

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/activity"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC // the screens show times
	os.Exit(m.Run())
}

var started = time.Date(2026, 12, 17, 14, 0, 0, 0, time.UTC)

// interval is the time between the samples of these tests.
const interval = 2 * time.Second

// shop returns the nth sample of a mounted store whose traffic comes in waves.
func shop(n int) *activity.Sample {
	s := &activity.Sample{
		Kind: activity.Store, Mounted: true, Started: started, Elapsed: time.Duration(n) * interval, HasCommits: true,
		Cleaner: &activity.Cleaner{Passes: 3, FreedBytes: 48 << 20},
	}
	add := func(topic string, partitions int32, rate int64, behind map[string]int) {
		for number := range partitions {
			end := func(n int) int64 { return 9000*rate + waves(n, len(topic), rate+int64(number)*rate/8) }
			p := activity.Partition{Topic: topic, Number: number, ID: uint32(len(s.Partitions)), End: end(n), Bytes: end(n) * 120, AddedBytes: end(n) * 120}
			for _, group := range []string{"analytics", "billing", "shipping"} {
				if samples, ok := behind[group]; ok {
					p.Commits = append(p.Commits, activity.Commit{Group: group, Offset: end(n - samples)})
					p.ReadRecords, p.ReadBytes = p.ReadRecords+end(n-samples), p.ReadBytes+end(n-samples)*100
				}
			}
			p.Cleaning = topic == "user-profiles"
			s.Partitions = append(s.Partitions, p)
		}
	}
	add("app-logs", 4, 60, nil)
	add("audit", 1, 0, nil)
	add("clicks", 6, 400, map[string]int{"analytics": 3})
	add("orders", 3, 25, map[string]int{"billing": 0, "shipping": 2})
	add("user-profiles", 1, 1, nil)
	return s
}

// waves returns how many records were appended in n intervals.
func waves(n, phase int, rate int64) (sum int64) {
	wave := []int64{2, 3, 5, 8, 9, 7, 4, 3, 1, 1, 2}
	for i := range n {
		sum += rate * wave[(i+phase)%len(wave)]
	}
	return sum
}

// find returns a partition of a sample, which the caller may change.
func find(s *activity.Sample, topic string, number int32) *activity.Partition {
	return &s.Partitions[slices.IndexFunc(s.Partitions, func(p activity.Partition) bool { return p.Topic == topic && p.Number == number })]
}

// scripted is a source that returns the result of sample for 0, 1, 2 and so on.
type scripted struct {
	sample  func(n int) (*activity.Sample, error)
	samples int
	records map[string][]activity.Record
	// asked has the partitions for which Newest was called.
	asked []string
}

// changed returns a source with the samples of shop after a change.
func changed(change func(n int, s *activity.Sample)) *scripted {
	return &scripted{sample: func(n int) (*activity.Sample, error) {
		s := shop(n)
		change(n, s)
		return s, nil
	}}
}

func unchanged() *scripted { return changed(func(int, *activity.Sample) {}) }

// Sample implements source.Sampler.
func (s *scripted) Sample(context.Context) (*activity.Sample, error) {
	s.samples++
	return s.sample(s.samples - 1)
}

// Newest implements source.Sampler.
func (s *scripted) Newest(_ context.Context, tp naming.TopicPartition) ([]activity.Record, error) {
	s.asked = append(s.asked, tp.String())
	return s.records[tp.String()], nil
}
