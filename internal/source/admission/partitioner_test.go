package admission

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// Keys follow the partitioner that the topic clearly shows. With less evidence, they go where they would in an empty topic.
func TestAdoption(t *testing.T) {
	const elsewhere = "no known partitioner fits"
	java := written(t, "murmur2", 50, 6)
	kcat := written(t, "consistent", 50, 6)
	for name, test := range map[string]struct {
		records, oldest []recent.Record
		partitions      int
		want, said      string
	}{
		"empty":              {nil, nil, 6, "murmur2", ""},
		"no keys":            {[]recent.Record{{Partition: 1}, {Partition: 2}}, nil, 6, "murmur2", ""},
		"Java":               {java, java, 6, "murmur2", ""},
		"librdkafka":         {kcat, kcat, 6, "consistent", "note: using the partitioner consistent_random"},
		"Sarama":             {written(t, "fnv1a", 50, 6), nil, 6, "fnv1a", "note: using the partitioner fnv1a_random"},
		"earlier mistakes":   {slices.Concat(kcat, java[:4]), java[:4], 6, "consistent", "note"},
		"only tombstones":    {erased(kcat), nil, 6, "consistent", "note"},
		"11 in 6":            {kcat[:11], nil, 6, "murmur2", "fits: use consistent_random"},
		"12 in 6":            {kcat[:12], nil, 6, "consistent", "note"},
		"29 in 2":            {written(t, "consistent", 29, 2), nil, 2, "murmur2", "fits: use consistent_random"},
		"30 in 2":            {written(t, "consistent", 30, 2), nil, 2, "consistent", "note"},
		"5 in 64":            {written(t, "consistent", 5, 64), nil, 64, "consistent", "note"},
		"one key repeated":   {slices.Repeat(kcat[:1], 100), nil, 6, "murmur2", "fits: use consistent_random"},
		"two families":       {slices.Concat(java, kcat), nil, 6, "murmur2", elsewhere},
		"Java before kcat":   {kcat, java, 6, "murmur2", "fits: use consistent_random"},
		"grown":              {written(t, "murmur2", 50, 4), nil, 6, "murmur2", elsewhere},
		"grown long ago":     {kcat, written(t, "consistent", 50, 4), 6, "consistent", "note"},
		"custom":             {written(t, "random", 50, 6), nil, 6, "murmur2", elsewhere},
		"tombstones to mend": {slices.Concat(java, erased(written(t, "random", 50, 6))), nil, 6, "murmur2", ""},
	} {
		topic := &fakeTopic{records: test.records, oldest: test.oldest}
		r := topic.router()
		checkPlaces(t, name, r, test.want, test.partitions)
		checkPlaces(t, name+", written behind", r.Checked(), test.want, test.partitions)
		topic.checkSaid(t, name, nil, test.said)
	}
}

// Keys stay where another partitioner has probably put them, in a topic with few keys and in one with two families of producers.
func TestSeenKeysStay(t *testing.T) {
	kcat := written(t, "consistent", 10, 3)
	for _, records := range [][]recent.Record{kcat, slices.Concat(kcat, written(t, "murmur2", 10, 3))} {
		r := (&fakeTopic{records: records}).router()
		for _, record := range records {
			if got, err := route(r, string(record.Key), "v", 3); got != record.Partition || err != nil {
				t.Errorf("%s goes from partition %d to %d: %v", record.Key, record.Partition, got, err)
			}
		}
		checkPlaces(t, "other keys", r, "murmur2", 3)
	}
}

// Keys in random partitions never show a partitioner, however few they are.
func TestNoAdoptionByChance(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		partitions := 2 + random.IntN(3)
		records := make([]recent.Record, 1+random.IntN(32))
		for i := range records {
			records[i] = recent.Record{Key: fmt.Append(nil, random.Uint32()), Partition: random.IntN(partitions)}
		}
		if f := judge(records, families[0].Partitioner, partitions).clear(); f != nil {
			t.Fatalf("%v show %s in %d partitions", records, f, partitions)
		}
	}
}

// A mount says once what it has adopted, and keeps that for the topic when the evidence is gone. A named partitioner wins.
func TestAdoptionLasts(t *testing.T) {
	kcat := written(t, "consistent", 50, 6)
	topic := &fakeTopic{records: kcat}
	for _, records := range [][]recent.Record{kcat, kcat, nil} {
		topic.records = records
		checkPlaces(t, "the same topic", topic.router(), "consistent", 6)
	}
	if len(topic.said) != 1 {
		t.Errorf("the routers said %q", topic.said)
	}
	other := topic.router()
	other.w.TopicID++
	checkPlaces(t, "another topic", other, "murmur2", 6)

	topic = &fakeTopic{records: kcat}
	topic.Partitioner = named(t, "murmur2_random")
	checkPlaces(t, "named", topic.router(), "murmur2", 6)
}

// A tombstone is refused only in a compacted topic whose keys probably have another partitioner. Other misplaced keys cause a warning.
func TestTombstones(t *testing.T) {
	java := written(t, "murmur2", 50, 6)
	kcat := written(t, "consistent", 50, 6)
	for name, test := range map[string]struct {
		topic *fakeTopic
		said  string
	}{
		"Java":          {&fakeTopic{records: java, oldest: java}, ""},
		"adopted":       {&fakeTopic{records: kcat, oldest: kcat}, "note"},
		"few keys":      {&fakeTopic{records: kcat[:8]}, "error: a tombstone may miss its key"},
		"not compacted": {&fakeTopic{records: kcat[:8], deletes: true}, "fits: use consistent_random" + findRest},
		"grown":         {&fakeTopic{records: written(t, "murmur2", 50, 4)}, "choose one" + findRest},
		"old keys":      {&fakeTopic{records: java, oldest: kcat}, "a tombstone may miss an old key"},
		"old unread":    {&fakeTopic{records: java, oldestErr: source.ErrTimeout}, "can't read the oldest"},
	} {
		_, err := route(test.topic.router(), "k", "", 6)
		test.topic.checkSaid(t, name, err, test.said)
		if errors.Is(err, ErrRefused) != strings.HasPrefix(test.said, "error") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// A writer waits for the keys, and can try again. It goes on without them if the user has named the partitioner.
func TestTopicCantBeRead(t *testing.T) {
	topic := new(fakeTopic)
	r := topic.router()
	for _, topic.err = range []error{context.Canceled, source.ErrTimeout} {
		if _, err := route(r, "k", "v", 6); !errors.Is(err, topic.err) || !errors.Is(err, format.ErrUnchecked) {
			t.Errorf("for %v, got %v", topic.err, err)
		}
	}
	topic.err = nil
	checkPlaces(t, "after the outage", r, "murmur2", 6)

	topic.err = source.ErrTimeout
	topic.Partitioner = named(t, "fnv1a")
	checkPlaces(t, "named", topic.router(), "fnv1a", 6)
}

// The topic is read only if the answer matters.
func TestNoNeedlessRead(t *testing.T) {
	topic := new(fakeTopic)
	got, err := topic.router().Route(&format.ProducerRecord{Value: []byte("v")}, format.Origin{}, 6, 4)
	if got != 4 || err != nil || topic.reads > 0 {
		t.Errorf("got %d, %v after %d reads", got, err, topic.reads)
	}
}

func TestKeepPartition(t *testing.T) {
	r := new(fakeTopic).router()
	r.w.KeepPartition = true
	for named, want := range map[string]string{
		"0": "0 <nil>", "5": "5 <nil>", "6": "there is no partition 6", "-1": "needs a number", "null": "needs a number",
		`"1"`: "needs a number", "1.5": "needs a number", "99999999999999999999": "needs a number",
	} {
		got := fmt.Sprint(r.Route(&format.ProducerRecord{Key: []byte("k")}, format.Origin{Partition: []byte(named)}, 6, 1))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", named, got, want)
		}
	}
}
