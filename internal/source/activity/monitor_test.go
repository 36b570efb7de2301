package activity

import (
	"context"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
)

// oneGroup returns the monitor of a single partition, and a group whose offset a function returns.
func oneGroup(committed func() int64) *Monitor {
	return &Monitor{
		Started: time.Now(),
		Logs: func(_ context.Context, s *Sample) time.Time {
			s.Partitions = []Partition{{Topic: "t"}}
			return time.Now()
		},
		Commits: func(context.Context) (map[string]map[naming.TopicPartition]int64, error) {
			return map[string]map[naming.TopicPartition]int64{"g": {{Topic: "t"}: committed()}}, nil
		},
	}
}

// TestSampleHasNoOldCommits takes a sample long after the last one. Its commits would show a lag that doesn't exist.
func TestSampleHasNoOldCommits(t *testing.T) {
	for takes, known := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		fixture.Synctest(t, func(t *testing.T) {
			m := oneGroup(func() int64 {
				<-time.After(takes)
				return time.Now().Unix()
			})
			for i := range 2 {
				begun := time.Now()
				s, err := m.Sample(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				commits := s.Partitions[0].Commits
				if i > 0 && s.HasCommits != known || len(commits) > 0 && commits[0].Offset < begun.Unix() {
					t.Errorf("groups that take %v: sample %d at %d has %+v", takes, i, begun.Unix(), s)
				}
				<-time.After(time.Hour)
			}
		})
	}
}

func TestPanicInCommits(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		s, err := oneGroup(func() int64 { panic("bug") }).Sample(t.Context())
		if err != nil || s.HasCommits || !strings.Contains(strings.Join(s.Problems, ""), "bug in klogfs") {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}
