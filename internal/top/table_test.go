package top

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"klogfs/internal/source/activity"
)

func TestRates(t *testing.T) {
	type (
		sample = activity.Sample
		part   = activity.Partition
	)
	for name, test := range map[string]struct {
		change func(s *sample, p *part)
		// want has in, in-bytes, out, out-bytes, commits, size, lag and the state.
		want string
	}{
		"mount":             {func(*sample, *part) {}, "5 50 1.5 15 2 1100 56 ok"},
		"no mount":          {func(s *sample, _ *part) { s.Mounted = false }, "5 50 2 - 2 1100 56 ok"},
		"retention":         {func(_ *sample, p *part) { p.Bytes = 10 }, "5 50 1.5 15 2 10 56 ok"},
		"cluster":           {func(_ *sample, p *part) { p.AddedBytes, p.Bytes = -1, 1400 }, "5 200 1.5 15 2 1400 56 ok"},
		"cluster shrinks":   {func(_ *sample, p *part) { p.AddedBytes, p.Bytes = -1, 10 }, "5 - 1.5 15 2 10 56 ok"},
		"cluster denies":    {func(_ *sample, p *part) { p.AddedBytes, p.Bytes = -1, -1 }, "5 - 1.5 15 2 - 56 ok"},
		"truncated":         {func(_ *sample, p *part) { p.End = 20 }, "- 50 1.5 15 2 1100 0 ok"},
		"created again":     {func(_ *sample, p *part) { p.ID++ }, "- - - - - 1100 56 ok"},
		"restarted":         {func(s *sample, _ *part) { s.Started = started.Add(time.Second) }, "- - - - - 1100 56 ok"},
		"same time":         {func(s *sample, _ *part) { s.Elapsed = 0 }, "- - - - - 1100 56 ok"},
		"group is reset":    {func(_ *sample, p *part) { p.Commits[0].Offset = 0 }, "5 50 1.5 15 0 1100 110 ok"},
		"new group":         {func(_ *sample, p *part) { p.Commits = append(p.Commits, activity.Commit{Group: "h", Offset: 40}) }, "5 50 1.5 15 2 1100 70 ok"},
		"groups are unread": {func(s *sample, p *part) { s.HasCommits, p.Commits = false, nil }, "5 50 1.5 15 - 1100 - ok"},
		"groups are late":   {func(s *sample, _ *part) { s.CommitsAge = time.Second }, "5 50 1.5 15 4 1100 56 ok"},
		"groups hang":       {func(s *sample, _ *part) { s.CommitsAge = interval }, "5 50 1.5 15 - 1100 56 ok"},
		"offline":           {func(_ *sample, p *part) { p.End, p.Bytes, p.AddedBytes, p.Offline = -1, -1, -1, "x" }, "- - 1.5 15 2 - - offline"},
		"was cleaned":       {func(_ *sample, p *part) { p.CleanedTo = 90 }, "5 50 1.5 15 2 1100 56 cleaning"},
	} {
		var all table
		all.update(&sample{Mounted: true, Started: started, HasCommits: true, Partitions: []part{
			{Topic: "t", End: 100, Bytes: 1000, AddedBytes: 500, Commits: []activity.Commit{{Group: "g", Offset: 50}}},
		}})
		next := &sample{Mounted: true, Started: started, Elapsed: interval, HasCommits: true, Partitions: []part{
			{Topic: "t", End: 110, Bytes: 1100, AddedBytes: 600, ReadRecords: 3, ReadBytes: 30, Commits: []activity.Commit{{Group: "g", Offset: 54}}},
		}}
		test.change(next, &next.Partitions[0])
		all.update(next)
		topic := all.total.children[0]
		for _, r := range []*row{topic.children[0], topic, &all.total} {
			var got []string
			for o := byIn; o <= byLag; o++ {
				got = append(got, exact(o.of(r)))
			}
			if got := strings.Join(append(got, r.state.String()), " "); got != test.want {
				t.Errorf("%s: row %q has %s, want %s", name, r.name, got, test.want)
			}
		}
	}
}

// TestRateBetweenCommits has a group that reads 100 records a second, commits every 5 seconds, and then stops.
func TestRateBetweenCommits(t *testing.T) {
	var all table
	var got []string
	for second := range int64(19) {
		all.update(&activity.Sample{Started: started, Elapsed: time.Duration(second) * time.Second, HasCommits: true, Partitions: []activity.Partition{
			{Topic: "t", End: 2000, Commits: []activity.Commit{{Group: "g", Offset: min(second/5, 2) * 500}}},
		}})
		got = append(got, exact(all.total.commits))
	}
	if got, want := strings.Join(got[10:], " "), "100 100 100 100 100 100 100 0 0"; got != want {
		t.Errorf("rates from the second commit on: %s, want %s", got, want)
	}
}

// TestLagOfTopic checks that a topic has the lag of one group, and not the sum of the highest lag of each partition.
func TestLagOfTopic(t *testing.T) {
	var all table
	all.update(&activity.Sample{Partitions: []activity.Partition{
		{Topic: "t", Number: 0, End: 100, Commits: []activity.Commit{{Group: "a", Offset: 10}, {Group: "b", Offset: 95}}},
		{Topic: "t", Number: 1, End: 100, Commits: []activity.Commit{{Group: "a", Offset: 99}, {Group: "b", Offset: 20}}},
	}})
	if lag := all.total.children[0].lag; lag != 91 {
		t.Errorf("lag = %v, want 91", lag)
	}
}

func TestDeletedRowsAreForgotten(t *testing.T) {
	var all table
	for i := range 10 {
		all.update(&activity.Sample{Partitions: []activity.Partition{{Topic: fmt.Sprint("t", i)}}})
	}
	if len(all.rows) != 2 {
		t.Errorf("%d rows for one topic with one partition", len(all.rows))
	}
}
