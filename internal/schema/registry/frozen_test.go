package registry_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// TestManyMissingIDs checks binary data that looks like many IDs. Few of them are remembered, but the text is stable. After
// the limit, an open file uses only the schemas that _schemas had at that time.
func TestManyMissingIDs(t *testing.T) {
	const ids = 3000
	s := newSite(t)
	s.register(2000, "early")
	s.add("t", withIDs(1, ids)...)
	old := s.view("t")
	before := readAll(t, old)
	checkCount(t, before, "not found", ids-1)
	checkCount(t, before, line("early", "v"), 1)
	if saved := s.topic("t").Formatter(format.Decoded).Schemas.Save(); len(saved) > 4000 {
		t.Errorf("the answers have %d bytes", len(saved))
	}
	s.log.CheckCounts(t, map[string]int{"records not decoded": 100, "further schemas are not logged": 1})

	s.register(2500, "late")
	fixture.Eventually(t, func() bool { return strings.Contains(s.text("t"), line("late", "v")) })
	checkReader(t, openView(t, old), before)
}

// TestManyMissingKeys checks that such keys don't keep a finder from being asked for values. It is asked for few keys.
// The sizes are used again, unless it was asked for other ones.
func TestManyMissingKeys(t *testing.T) {
	var asked sync.Map
	finder := func(_ context.Context, id schema.ID, _ naming.TopicPartition) (*schema.Schema, error) {
		if asked.Store(id, true); id.Number >= 100 {
			return nil, errors.New("unknown")
		}
		return &schema.Schema{Type: schema.Avro, Text: withField("a")}, nil
	}
	dir := t.TempDir()
	s := open(t, dir, logstore.Options{}, finder)
	var records []format.ProducerRecord
	for i := range 1000 {
		records = append(records, format.ProducerRecord{Key: encoded(100+i, "key"), Value: encoded(1+i/100, "v")})
	}
	s.add("t", records...)
	text := readAll(t, s.topic("t").View(format.JSONL))
	checkCount(t, text, `"decoded":{"value":{"a":"v"},"error":"key: schema `, 1000)
	checkCount(t, text, "too many others are missing", 1000-8)
	n := 0
	for range asked.Range {
		n++
	}
	if n != 8+10 {
		t.Errorf("the finder was asked for %d IDs", n)
	}
	s.measure()
	teststore.Close(t, s.Store)
	s = open(t, dir, logstore.Options{}, finder)
	checkSaved(t, s.topic("t"), true)
	must(t, compare(readAll(t, s.topic("t").View(format.JSONL)), text))
	teststore.Close(t, s.Store)

	s = open(t, dir, logstore.Options{}, finder)
	s.topic("t").Formatter(format.JSONL).AppendRecord(nil, &batch.Header{}, &batch.Record{Key: records[999].Key})
	checkSaved(t, s.topic("t"), false)
}

// TestManyMissingIDsAtOnce checks that readers who begin at different records agree, whichever IDs are remembered.
func TestManyMissingIDsAtOnce(t *testing.T) {
	const parts, each = 8, 50
	s := open(t, t.TempDir(), logstore.Options{}, func(_ context.Context, id schema.ID, _ naming.TopicPartition) (*schema.Schema, error) {
		return nil, fmt.Errorf("%s is unknown", id)
	})
	s.add("t", withIDs(1, parts*each)...)
	v, texts := s.view("t"), make([]string, parts)
	var readers sync.WaitGroup
	for i := range int64(parts) {
		r := openView(t, v.Part(i*each, (i+1)*each))
		readers.Go(func() {
			var err error
			if texts[i], err = readFrom(r, 0); err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	checkCount(t, strings.Join(texts, ""), "is unknown", 64)
	checkReader(t, openView(t, v), strings.Join(texts, ""))
}

// TestLongKeys checks that keys of Kafka's LongSerializer aren't errors, and that keys with their length still are decoded. A
// key of eight bytes counts as such a number if it can't be decoded, or if its ID belongs only to other topics or to values.
func TestLongKeys(t *testing.T) {
	s := newSite(t)
	s.register(1, "a")
	s.add("t", format.ProducerRecord{Key: binary.BigEndian.AppendUint64(nil, 1797516000123), Value: []byte("v")},
		format.ProducerRecord{Key: encoded(1, "ab"), Value: []byte("v")})
	text := readAll(t, s.topic("t").View(format.JSONL))
	checkCount(t, text, `"decoded"`, 1)
	checkCount(t, text, `"decoded":{"key":{"a":"ab"},"value":"v","keySchema":{"id":1},"valueSchema":{"type":"text"}}`, 1)
	s.log.CheckCounts(t, map[string]int{"records not decoded": 0})
}

// TestManyLargeSchemas checks that a registry can't fill the memory by having a large schema for each ID.
func TestManyLargeSchemas(t *testing.T) {
	large := &schema.Schema{Type: schema.JSON, Text: strings.Repeat(" ", schema.MaxSize)}
	s := open(t, t.TempDir(), logstore.Options{}, func(context.Context, schema.ID, naming.TopicPartition) (*schema.Schema, error) {
		return large, nil
	})
	s.add("t", withIDs(1, 30)...)
	checkCount(t, s.text("t"), "not looked up", 30-17)
}
