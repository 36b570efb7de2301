package interop

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
)

// fetchOffset returns the offset that a broker has for a group and partition 0 of a topic. The
// topic is identified by its name or, if topic is empty, by its ID.
func fetchOffset(t *testing.T, c *kgo.Client, group, topic string, id func() [16]byte) int64 {
	t.Helper()
	const unknownTopicID = 100 // returned until the coordinator has the metadata of a new topic
	offset := int64(0)
	fixture.Until(t, func() error {
		r := kmsg.NewPtrOffsetFetchRequest()
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = group
		requested := kmsg.NewOffsetFetchRequestGroupTopic()
		requested.Topic, requested.TopicID, requested.Partitions = topic, id(), []int32{0}
		g.Topics = append(g.Topics, requested)
		r.Groups = append(r.Groups, g)
		resp, err := c.Request(t.Context(), r)
		if errors.Is(err, io.EOF) { // the broker has just been restarted
			return err
		}
		if err != nil {
			t.Fatal(err)
		}
		p := resp.(*kmsg.OffsetFetchResponse)
		if len(p.Groups) != 1 || len(p.Groups[0].Topics) != 1 || len(p.Groups[0].Topics[0].Partitions) != 1 {
			t.Fatalf("%+v", p)
		}
		partition := p.Groups[0].Topics[0].Partitions[0]
		offset = partition.Offset
		switch partition.ErrorCode {
		case 0:
			return nil
		case unknownTopicID:
			return fmt.Errorf("group %s: unknown topic ID", group)
		}
		t.Fatalf("group %s: error %d", group, partition.ErrorCode)
		return nil
	})
	return offset
}

// TestCommitsWithTopicIDs commits offsets with the topic's ID, with another ID, and without one.
// klogfs must return the same offsets as a broker does for the topic's name.
func TestCommitsWithTopicIDs(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	b.CreateTopic("t", 1, nil)
	produceNumbers(t, b, "t", "0", 0, 10)
	c := newClient(t, b.Addr(), kgo.ClientID("__admin_client"), kgo.DisableIdempotentWrite())
	admin := kadm.NewClient(c)
	idOf := func() (id [16]byte) {
		fixture.Until(t, func() error {
			topics, err := admin.ListTopics(t.Context(), "t")
			if err != nil {
				return err
			}
			// A broker that has no metadata of a new topic yet returns an error or no ID.
			if id = topics["t"].ID; topics["t"].Err != nil || id == [16]byte{} {
				return fmt.Errorf("the broker doesn't know the topic: %+v", topics)
			}
			return nil
		})
		return id
	}
	id := idOf()
	var first kadm.Offsets
	first.AddOffset("t", 0, 1, -1)
	if _, err := admin.CommitOffsets(t.Context(), "first", first); err != nil { // creates __consumer_offsets
		t.Fatal(err)
	}
	groups := map[string][16]byte{"none": {}, "same": id, "other": {1, 2, 3}}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9)
	byName := newClient(t, b.Addr(), kgo.MaxVersions(versions))
	for group, id := range groups {
		commit := coordinator.OffsetCommit{Group: group, Topic: "t", Offset: 5, LeaderEpoch: -1, TopicID: id, CommitTimestamp: 1_800_000_000_000}
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "__consumer_offsets", Key: commit.Key(), Value: commit.Value()}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	check := func(when string, want map[string][2]int64) {
		t.Helper()
		s, err := logstore.Open([]string{b.LogDir()}, logstore.Options{ReadOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		for group, offsets := range want {
			if named, byID := fetchOffset(t, byName, group, "t", func() [16]byte { return [16]byte{} }), fetchOffset(t, c, group, "", idOf); named != offsets[0] || byID != offsets[1] {
				t.Errorf("%s: group %s has offset %d by name and %d by id, want %v", when, group, named, byID, offsets)
			}
			got := int64(-1)
			if all, err := s.Group(group); err == nil {
				got = all[naming.TopicPartition{Topic: "t"}].Offset
			}
			if got != offsets[0] {
				t.Errorf("%s: klogfs has offset %d for group %s, the broker has %d", when, got, group, offsets[0])
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	b.Stop()
	b.Start() // the coordinator reads the commits only when it starts
	check("at first", map[string][2]int64{"none": {5, 5}, "same": {5, 5}, "other": {5, -1}})
	b.Admin().DeleteTopic("t")
	b.CreateTopic("t", 1, nil)
	for _, group := range []string{"none", "same"} { // the coordinator deletes their offsets in the background
		fixture.Eventually(t, func() bool { return fetchOffset(t, byName, group, "t", func() [16]byte { return [16]byte{} }) == -1 })
	}
	check("after the topic was created again", map[string][2]int64{"none": {-1, -1}, "same": {-1, -1}, "other": {5, -1}})
}
