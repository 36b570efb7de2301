package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/grouplog"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// withMembers returns a store with the consumer groups g and h. g was a classic group before, and has lost its member 1.
func withMembers(t *testing.T) *source {
	s := newSource(t, "a-0", "b-0", "__consumer_offsets-0")
	s.count("a-0", 9)
	s.count("b-0", 9)
	s.commit(1, noProducer, "g", "a-0", 1)
	s.commit(1, noProducer, "h", "a-0", 2)
	value := []byte{0, 0}
	s.must(grouplog.Append(s.part("__consumer_offsets-0").Log, []coordinator.Record{
		{Key: []byte{0, 2, 0, 1, 'g'}, Value: value},
		{Key: []byte{0, 2, 0, 1, 'g'}},
		{Key: []byte{0, 5, 0, 1, 'g', 0, 1, '1'}, Value: value},
		{Key: []byte{0, 3, 0, 1, 'g'}, Value: value},
		{Key: []byte{0, 5, 0, 1, 'g', 0, 1, '2'}, Value: value},
		{Key: []byte{0, 5, 0, 1, 'g', 0, 1, '1'}},
		{Key: []byte{0, 3, 0, 1, 'g'}, Value: value},
		{Key: []byte{0, 5, 0, 1, 'h', 0, 1, '1'}, Value: value},
		{Key: []byte{0, 3, 0, 1, 'h'}, Value: value},
	}))
	// A broker has left a consumer group with a member, and an empty streams group.
	for _, key := range [][]byte{{0, 3, 0, 1, 'b'}, {0, 5, 0, 1, 'b', 0, 1, '1'}, {0, 17, 0, 1, 's'}} {
		s.record("__consumer_offsets-0", 1, noProducer, key, value)
	}
	return s
}

// TestMembers: a broker gets the members of a store only if nothing changes for them. It always gets the offsets.
func TestMembers(t *testing.T) {
	const commits = "1g 1h"
	asBroker := func(s *source) { s.must(os.Remove(filepath.Join(s.closed(), layout.MarkerFile))) }
	damage := func(s *source) {
		fixture.EditFile(t, filepath.Join(s.closed(), "b-0", layout.SegmentFile(0, layout.SuffixLog)), fixture.Flip(batch.HeaderSize+3))
	}
	stop := func(s *source) { s.closed() }
	for name, test := range map[string]struct {
		prepare func(*source)
		opts    restore.Options
		// want has the type and the group of each record.
		want, warning string
	}{
		"whole":         {prepare: stop, want: "5g 3g 5h 3h " + commits},
		"all selected":  {prepare: stop, opts: restore.Options{Topics: status.Selection{Include: []string{"a", "b"}}}, want: "5g 3g 5h 3h " + commits},
		"some selected": {stop, restore.Options{Topics: status.Selection{Exclude: []string{"b"}}}, commits, "some topics are left out: g, h"},
		"until":         {stop, restore.Options{Until: new(int64(5))}, commits, "back in time: g, h"},
		"renamed":       {stop, restore.Options{Rename: map[string]string{"b": "c"}}, commits, "renamed: g, h"},
		"damaged":       {damage, restore.Options{SkipDamage: true}, commits, "damaged: g, h"},
		"in use":        {prepare: func(*source) {}, want: commits, warning: "in use: g, h"},
		"mirror":        {prepare: func(s *source) { asMirror(t, s.closed(), "") }, want: commits},
		"broker":        {prepare: asBroker, want: commits},
		"moved offset": {
			prepare: func(s *source) {
				s.commit(1, noProducer, "h", "a-0", 99)
				s.closed()
			},
			want: "5g 3g " + commits, warning: "has lost: h;",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withMembers(t)
			test.prepare(s)
			r := run(t, s.dir, test.opts)
			var got []string
			for record, err := range teststore.Partition(t, r.open(), "__consumer_offsets-0").Records(0) {
				s.must(err)
				got = append(got, fmt.Sprintf("%d%c", record.Key[1], record.Key[4]))
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("got %v, want %s", got, test.want)
			}
			r.says(test.warning)
			if test.warning == "" && strings.Contains(r.messages, "members") {
				t.Errorf("the messages are:\n%s", r.messages)
			}
		})
	}
}

// TestMembersInARebalance: the members may know the saved generation, but its assignments are those of the last one.
func TestMembersInARebalance(t *testing.T) {
	s := newSource(t, "a-0", "__consumer_offsets-0")
	for name, changed := range map[string]int64{"stable": 5, "rebalancing": coordinator.InRebalance} {
		g := coordinator.ClassicGroup{Name: name, Generation: 7, Changed: changed, Members: []coordinator.ClassicMember{{ID: "m"}}}
		s.must(grouplog.Append(s.part("__consumer_offsets-0").Log, []coordinator.Record{g.Record()}))
	}
	r := run(t, s.closed(), restore.Options{})
	got := map[string]int32{}
	for record, err := range teststore.Partition(t, r.open(), "__consumer_offsets-0").Records(0) {
		s.must(err)
		g, _ := coordinator.ParseClassicGroup(coordinator.Record{Key: record.Key, Value: record.Value})
		got[g.Name] = g.Generation
	}
	if got["stable"] != 7 || got["rebalancing"] != 8 {
		t.Errorf("the generations are %v", got)
	}
}
