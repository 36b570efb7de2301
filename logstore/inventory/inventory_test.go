package inventory

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// TestTake: the metadata log describes a topic before a marker file does, and the logs add what neither has.
func TestTake(t *testing.T) {
	contents := Contents{
		Cluster: &metalog.Image{
			Topics: map[string]*metalog.Topic{
				"new": {Name: "both", Partitions: 3}, "far": {Name: "elsewhere", Partitions: 1}, "bad": {Name: "../up", Partitions: 1},
			},
			Configs: map[string]map[string]string{"both": {"from": "metadata"}},
		},
		Recorded: map[string]layout.Topic{
			"both":     {Partitions: 1, Config: map[string]string{"from": "marker"}},
			"recorded": {ID: "r", Partitions: 1, Config: map[string]string{"from": "marker"}},
			"deleted":  {Partitions: 1, Deleting: true},
			"creating": {Creating: 1},
		},
	}
	for _, r := range [][2]string{
		{"both-0", "old"},
		{"both-1", "new"},
		{"recorded-1", "r"},
		{"bare-1", ""},
		{"bare-20261217", ""},
		{naming.GroupsTopic + "-0", "g"},
		{layout.MetadataTopic + "-0", "m"},
	} {
		dir := t.TempDir()
		tp, err := layout.ParseTopicPartition(r[0])
		if err != nil {
			t.Fatal(err)
		}
		fixture.MkdirAll(t, filepath.Join(dir, r[0]))
		contents.Replicas = append(contents.Replicas, Replica{testlog.NewDir(dir, false).Open(t, tp), r[1]})
	}
	found := Take(contents)
	got := map[string]string{}
	for name, topic := range found.Topics {
		got[name] = fmt.Sprintf("%q %d %v, logs %v, strays %v, namesakes %t",
			topic.ID, topic.Partitions, topic.Config, slices.Sorted(maps.Keys(topic.Logs)), topic.Strays, topic.HasNamesakes)
	}
	want := map[string]string{
		"both":             `"new" 3 map[from:metadata], logs [1], strays [], namesakes true`,
		"elsewhere":        `"far" 1 map[], logs [], strays [], namesakes false`,
		"recorded":         `"r" 2 map[from:marker], logs [1], strays [], namesakes false`,
		"bare":             `"" 2 map[], logs [1 20261217], strays [20261217], namesakes false`,
		naming.GroupsTopic: `"g" 1 map[cleanup.policy:compact], logs [0], strays [], namesakes false`,
	}
	if diff := cmp.Diff(want, got); diff != "" || len(found.Invalid) != 1 {
		t.Errorf("%s\ninvalid: %v", diff, found.Invalid)
	}
}
