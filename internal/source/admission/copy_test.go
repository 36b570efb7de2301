package admission

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

func inspectCopyOf(r *Router, records []recent.Record, partitions int) error {
	var lines [][]byte
	for _, record := range records {
		lines = append(lines, fmt.Appendf(nil, `{"partition":%d,"key":%q,"value":"v"}`, record.Partition, record.Key))
	}
	_, err := r.Inspect(&format.Syntax{Format: format.JSONL}, partitions, slices.All(lines))
	return err
}

// A copy into a topic with 6 partitions puts the keys where their producers look for them, or is refused.
func TestCopy(t *testing.T) {
	java := written(t, "murmur2", 50, 6)
	kcat := written(t, "consistent", 50, 6)
	for name, test := range map[string]struct {
		lines, topic []recent.Record
		want, said   string
	}{
		"Java":                 {java, nil, "murmur2", ""},
		"few of Java":          {java[:2], nil, "murmur2", ""},
		"kcat":                 {kcat, nil, "consistent", "note"},
		"few of kcat":          {kcat[:3], nil, "", "too few to be sure; to keep the partitions, keep; to choose them anew"},
		"few, and other keys":  {kcat[:3], java[:3], "murmur2", ""},
		"into a busy topic":    {kcat, java, "murmur2", ""},
		"into a topic of kcat": {java, kcat, "consistent", "note"},
		"Java, from 4":         {written(t, "murmur2", 50, 4), nil, "murmur2", ""},
		"kcat, from 3":         {written(t, "consistent", 50, 3), nil, "consistent", "note"},
		"Sarama, from 64":      {written(t, "fnv1a", 50, 64), nil, "fnv1a", "note"},
		"from 1":               {written(t, "consistent", 50, 1), nil, "murmur2", ""},
		"custom":               {written(t, "random", 50, 6), nil, "", "no known partitioner has put them there"},
		"custom, from 4":       {written(t, "random", 50, 4), nil, "murmur2", ""},
		"custom, from 8":       {written(t, "random", 50, 8), nil, "murmur2", ""},
	} {
		topic := &fakeTopic{records: test.topic}
		r := topic.router()
		err := inspectCopyOf(r, test.lines, 6)
		topic.checkSaid(t, name, err, test.said)
		if errors.Is(err, ErrRefused) != (test.want == "") {
			t.Errorf("%s: got %v", name, err)
		}
		if test.want != "" {
			checkPlaces(t, name, r, test.want, 6)
		}
	}
}

// A single dead letter passes, whatever its key fits by chance.
func TestCopyFromOnePartition(t *testing.T) {
	for _, record := range written(t, "murmur2", 30, 1) {
		if err := inspectCopyOf(new(fakeTopic).router(), []recent.Record{record}, 3); err != nil {
			t.Error(err)
		}
	}
}

// Once a copy has shown that its source has several partitions, no key leaves its partition, however the lines arrive.
func TestCopyLineByLine(t *testing.T) {
	for _, name := range []string{"murmur2", "consistent", "fnv1a"} {
		for partitions := 2; partitions <= 12; partitions++ {
			r := new(fakeTopic).router()
			stored := 0
			records := written(t, name, 70, partitions)
			first := slices.IndexFunc(records, func(r recent.Record) bool { return r.Partition > 0 })
			for _, record := range records[first:][:60] {
				if inspectCopyOf(r, []recent.Record{record}, partitions) != nil {
					continue
				}
				stored++
				if got, err := route(r, string(record.Key), "v", partitions); got != record.Partition || err != nil {
					t.Fatalf("%s goes from partition %d to %d of %d: %v", record.Key, record.Partition, got, partitions, err)
				}
			}
			if stored < 30 || strings.HasPrefix(name, "murmur2") && stored < 60 {
				t.Errorf("%s in %d partitions: only %d lines were taken", name, partitions, stored)
			}
		}
	}
}
