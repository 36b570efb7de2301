package placement

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
)

const partitions = 6

// written returns records that a partitioner has put into some partitions.
func written(t *testing.T, name string, keys, among int) (records []recent.Record) {
	t.Helper()
	p, err := partitioner.Parse(name)
	if err != nil {
		t.Fatal(err)
	}
	for n := range keys {
		key := fmt.Appendf(nil, "%s-%d", name, n)
		records = append(records, recent.Record{Key: key, Partition: p.Partition(key, among, n%among)})
	}
	return records
}

func erased(records []recent.Record) []recent.Record {
	for i := range records {
		records[i].IsTombstone = true
	}
	return records
}

// fakeTopic counts how often a router reads it, and keeps the warnings.
type fakeTopic struct {
	records []recent.Record
	oldest  []recent.Record
	err     error
	reads   int
	// deletes is set if the topic isn't compacted.
	deletes  bool
	warnings []string
}

func (f *fakeTopic) router(p partitioner.Partitioner) *Router {
	return New(Options{
		Later: func(check func([]recent.Record)) { check(f.records) },
		Topic: "t", Partitioner: p, Advice: Advice{Partitioner: "use", Partition: "choose one", Keep: "keep"},
		Warn: func(_, detail string) { f.warnings = append(f.warnings, detail) },
		Recent: func(time.Time) ([]recent.Record, error) {
			f.reads++
			return f.records, f.err
		},
		Oldest:      func() ([]recent.Record, error) { return f.oldest, f.err },
		IsCompacted: func() bool { return !f.deletes },
	})
}

// A tombstone is refused only in a compacted topic whose keys nearly all fit another partitioner. Other misplaced keys
// cause a warning. Both name the most likely cause.
func TestVerdicts(t *testing.T) {
	java := written(t, "murmur2", 50, partitions)
	kcat := written(t, "consistent", 50, partitions)
	var heartbeats []recent.Record
	for n := range partitions {
		heartbeats = append(heartbeats, recent.Record{Key: []byte("heartbeat"), Partition: n})
	}
	for name, test := range map[string]struct {
		records   []recent.Record
		isForeign bool
		want      string
	}{
		"empty":                     {nil, false, ""},
		"no keys":                   {[]recent.Record{{Partition: 1}, {Partition: 2}}, false, ""},
		"Java":                      {java, false, ""},
		"Java and heartbeats":       {slices.Concat(java, heartbeats), false, "no known partitioner fits"},
		"librdkafka":                {kcat, true, "fits: use consistent_random"},
		"librdkafka and heartbeats": {slices.Concat(kcat, heartbeats), true, "fits: use consistent_random"},
		"few keys":                  {kcat[:3], false, "fits: use consistent_random"},
		"Sarama":                    {written(t, "fnv1a", 50, partitions), true, "fits: use fnv1a_random"},
		"two clients":               {slices.Concat(java, written(t, "fnv1a", 20, partitions)), false, "fits: use fnv1a_random"},
		"grown":                     {written(t, "murmur2", 50, 4), false, "probably had 4 partitions"},
		"round robin":               {written(t, "random", 50, partitions), false, "no known partitioner fits"},
		"only tombstones":           {erased(slices.Clone(kcat)), true, "fits: use consistent_random"},
		"tombstones to mend keys":   {slices.Concat(java, erased(written(t, "random", 50, partitions))), false, ""},
	} {
		for _, deletes := range []bool{false, true} {
			topic := &fakeTopic{records: test.records, deletes: deletes}
			err := topic.router(partitioner.Partitioner{}).CheckKey(true, partitions)
			if errors.Is(err, ErrMissesKey) != (test.isForeign && !deletes) {
				t.Errorf("%s, compacted %v: got %v", name, !deletes, err)
			}
			said := strings.Join(topic.warnings, "")
			if err != nil {
				said = err.Error()
			}
			if !strings.Contains(said, test.want) || test.want == "" && said != "" {
				t.Errorf("%s, compacted %v: got %q, want %q", name, !deletes, said, test.want)
			}
		}
	}
}

// The writer's own values must not hide the keys that contradict it.
func TestVerdictLasts(t *testing.T) {
	topic := &fakeTopic{records: written(t, "consistent", 50, partitions)}
	r := topic.router(partitioner.Partitioner{})
	for range 3 {
		if err := r.CheckKey(false, partitions); err != nil {
			t.Fatal(err)
		}
		topic.records = written(t, "murmur2", 50, partitions)
	}
	err := r.CheckKey(true, partitions)
	if !errors.Is(err, ErrMissesKey) || topic.reads != 1 || len(topic.warnings) != 1 {
		t.Errorf("got %v after %d reads, and the warnings %q", err, topic.reads, topic.warnings)
	}
}

// If the topic can't be read, a tombstone gets a warning. An interrupted check is repeated.
func TestTopicCantBeRead(t *testing.T) {
	topic := &fakeTopic{err: context.Canceled}
	r := topic.router(partitioner.Partitioner{})
	if err := r.CheckKey(true, partitions); !errors.Is(err, context.Canceled) {
		t.Errorf("at a signal: %v", err)
	}
	topic.err = recent.ErrNoAnswer
	if err := r.CheckKey(true, partitions); err != nil || len(topic.warnings) != 1 {
		t.Errorf("got %v and the warnings %q", err, topic.warnings)
	}
}

// A tombstone also gets a warning if only the oldest keys can't be read.
func TestOldestCantBeRead(t *testing.T) {
	topic := &fakeTopic{records: written(t, "murmur2", 50, partitions), err: recent.ErrNoAnswer}
	err := topic.router(partitioner.Partitioner{}).CheckKey(true, partitions)
	if err != nil || !strings.Contains(fmt.Sprint(topic.warnings), "can't read the oldest") {
		t.Errorf("got %v and the warnings %q", err, topic.warnings)
	}
}

// Misplaced old keys cause a warning, also if the user has chosen the partitioner.
func TestOldestKeys(t *testing.T) {
	chosen, err := partitioner.Parse("murmur2_random")
	if err != nil {
		t.Fatal(err)
	}
	for want, oldest := range map[string][]recent.Record{
		"[]":                          written(t, "murmur2", 50, partitions),
		"probably had 4 partitions":   written(t, "murmur2", 50, 4),
		"has got more partitions":     written(t, "murmur2", 20, 1),
		"fits: use consistent_random": written(t, "consistent", 50, partitions),
	} {
		for _, p := range []partitioner.Partitioner{{}, chosen} {
			topic := &fakeTopic{records: written(t, "murmur2", 50, partitions), oldest: oldest}
			err := topic.router(p).CheckKey(true, partitions)
			if err != nil || !strings.Contains(fmt.Sprint(topic.warnings), want) {
				t.Errorf("got %v and the warnings %q, want %q", err, topic.warnings, want)
			}
		}
	}
}

// A cluster that is too slow for the check may still take the records.
func TestSlowTopic(t *testing.T) {
	topic := &fakeTopic{err: recent.ErrNoAnswer}
	err := topic.router(partitioner.Partitioner{}).CheckKey(false, partitions)
	if err != nil || len(topic.warnings) != 1 {
		t.Errorf("got %v and the warnings %q", err, topic.warnings)
	}
}

// A plain key among encoded ones gets a warning, and its tombstone is refused, even after an earlier mistake.
func TestPlainKeys(t *testing.T) {
	const encoded = "\x00\x00\x00\x00\x07\x0aAnnie"
	topic := &fakeTopic{records: []recent.Record{{Key: []byte(encoded)}, {Key: []byte("mistake")}}}
	r := topic.router(partitioner.Partitioner{})
	route := func(key string, value []byte, warnings int, want error) {
		t.Helper()
		_, err := r.Route(&format.ProducerRecord{Key: []byte(key), Value: value}, nil, 0, 1)
		if !errors.Is(err, want) || len(topic.warnings) != warnings {
			t.Errorf("%q: got %v and the warnings %q", key, err, topic.warnings)
		}
	}
	route(encoded, []byte("v"), 0, nil)
	route(encoded, nil, 0, nil)
	route("Annie", nil, 0, ErrMissesKey)
	route("Annie", []byte("v"), 1, nil)
	route("Annie", []byte("v"), 1, nil)
	r.opts.Insists = true
	route("Annie", nil, 2, nil)
}

// Large numbers of eight bytes begin like keys with a schema ID.
func TestNumbersHaveNoSchema(t *testing.T) {
	topic := &fakeTopic{records: []recent.Record{{Key: []byte{0, 0, 0, 0, 2, 0, 0, 1}}}}
	_, err := topic.router(partitioner.Partitioner{}).Route(&format.ProducerRecord{Key: []byte{0, 0, 0, 0, 0, 0, 0, 1}}, nil, 0, 1)
	if err != nil || topic.warnings != nil {
		t.Errorf("got %v and the warnings %q", err, topic.warnings)
	}
}

// The topic is read only if the answer matters.
func TestNoNeedlessRead(t *testing.T) {
	topic := new(fakeTopic)
	r := topic.router(partitioner.Partitioner{})
	_, keyless := r.Route(&format.ProducerRecord{Value: []byte("v")}, nil, 1, partitions)
	_, single := r.Route(&format.ProducerRecord{Key: []byte("k"), Value: []byte("v")}, []byte("0"), 0, 1)
	if err := errors.Join(keyless, single); err != nil || topic.reads > 0 || topic.warnings != nil {
		t.Errorf("got %v after %d reads, and the warnings %q", err, topic.reads, topic.warnings)
	}
}

func TestKeepPartition(t *testing.T) {
	r := new(fakeTopic).router(partitioner.Partitioner{})
	r.opts.KeepPartition = true
	for named, want := range map[string]string{
		"0": "0 <nil>", "5": "5 <nil>", "6": "there is no partition 6", "-1": "needs a number", "null": "needs a number",
		`"1"`: "needs a number", "1.5": "needs a number", "99999999999999999999": "needs a number",
	} {
		if got := fmt.Sprint(r.Route(&format.ProducerRecord{Key: []byte("k")}, []byte(named), 1, partitions)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", named, got, want)
		}
	}
}

// If keys have their schema ID in a header, a tombstone without that header gets a warning.
func TestKeyIDInHeader(t *testing.T) {
	header := []batch.RecordHeader{{Key: []byte(schema.KeyHeader), Value: []byte("\x00\x00\x00\x00\x01")}}
	for want, headers := range [][]batch.RecordHeader{header, nil} {
		topic := &fakeTopic{records: []recent.Record{{Key: []byte("\x06ann"), HasKeyHeader: true}}}
		_, err := topic.router(partitioner.Partitioner{}).Route(&format.ProducerRecord{Key: []byte("ann"), Headers: headers}, nil, 0, 1)
		if err != nil || len(topic.warnings) != want {
			t.Errorf("got %v and the warnings %q, want %d", err, topic.warnings, want)
		}
	}
}
