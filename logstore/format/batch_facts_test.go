package format

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// TestOneOddRecord puts each kind of record among plain documents. The text and the size of the batch must be those of its records,
// also the second time, when the batch is known.
func TestOneOddRecord(t *testing.T) {
	const document, day = `{"id":12345678,"name":"a name","price":1.25}`, 86_400_000
	odd := []ProducerRecord{
		{Timestamp: day},
		{Timestamp: -1, Value: []byte(document)},
		{Timestamp: 253402300800000, Value: []byte(document)},
		{Timestamp: day, Value: []byte(document), Headers: []batch.RecordHeader{{Key: []byte("h")}}},
	}
	for _, text := range []string{
		"", "7", "[1]", " " + document, "\ufeff" + document, "\x00id", "\xff", `"quoted"`, "\t[1]",
		strings.Replace(document, ",", ",\n", 1), strings.Replace(document, ",", ", ", 1), strings.Replace(document, ",", ";", 1),
	} {
		odd = append(odd, ProducerRecord{Timestamp: day, Value: []byte(text)}, ProducerRecord{Timestamp: day, Key: []byte(text), Value: []byte(document)})
	}
	for _, record := range odd {
		for _, at := range []int{0, 39} {
			records := make([]ProducerRecord, 40)
			for i := range records {
				records[i] = ProducerRecord{Timestamp: day - 20 + int64(i), Key: fmt.Append(nil, i), Value: []byte(document)}
			}
			records[at] = record
			recs := decodedBatch(t, 80, records...)
			for f := range 2 * Count {
				checkBatch(t, Formatter{Format: f % Count, TopicPartition: naming.TopicPartition{Topic: "t"}, Schemas: lookingSchemas{}}, recs)
			}
		}
	}
}

// lookingSchemas tell the batches without IDs.
type lookingSchemas struct{ fakeSchemas }

func (lookingSchemas) MayHaveID(recs *batch.Records, keys, values bool) bool {
	return recs.MayFind(&batch.Probe{Keys: keys, Values: values})
}

func checkBatch(t *testing.T, f Formatter, recs *batch.Records) {
	t.Helper()
	var want, written []byte
	var r batch.Record
	recs.Reset()
	w := f.NewWriter()
	w.BeginBatch(recs)
	for recs.Next(&r) {
		want = f.AppendRecord(want, &recs.Header, &r)
		written = w.AppendRecord(written, &recs.Header, &r)
	}
	recs.Reset()
	got, err := f.AppendRecords(nil, recs)
	if err != nil || !bytes.Equal(got, want) || !bytes.Equal(written, want) {
		t.Fatalf("%s: %v\n%q and\n%q, want\n%q", f.Format, err, got, written, want)
	}
	if size, err := f.RecordsSize(recs); err != nil || size != int64(len(want)) {
		t.Fatalf("%s: the size is %d, %v, for the %d bytes %q", f.Format, size, err, len(want), want)
	}
}

// A writer goes on from one batch to another with a later leader, or with the broker's times.
func TestWriterAcrossBatches(t *testing.T) {
	f := Formatter{Format: JSONL, TopicPartition: naming.TopicPartition{Topic: "t"}}
	w := f.NewWriter()
	const logAppendTime = 8
	for _, h := range []batch.Header{{}, {PartitionLeaderEpoch: 3}, {PartitionLeaderEpoch: 3, Attributes: logAppendTime}} {
		if got, want := w.AppendRecord(nil, &h, &batch.Record{}), f.AppendRecord(nil, &h, &batch.Record{}); !bytes.Equal(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
