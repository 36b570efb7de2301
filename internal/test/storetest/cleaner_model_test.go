package storetest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
)

// modelRecord is a record that was appended.
type modelRecord struct {
	offset     int64
	key, value string // "-" for a tombstone
	// batch is the offset of the batch's first record.
	batch    int64
	producer int64 // of a transaction, 0 for none
	aborted  bool
}

// cleanedModel has the expected state of a compacted log.
type cleanedModel struct {
	records []modelRecord
	open    map[int64]int64 // the first offset of open transactions, by producer
	horizon map[int64]int64 // by batch
	end     int64
}

const modelRetention = 1000

// clean removes the records that a pass over the offsets below until must remove.
func (m *cleanedModel) clean(until, now int64) {
	newest := map[string]int64{}
	for _, r := range m.records {
		if r.offset < until && !r.aborted {
			newest[r.key] = r.offset
		}
	}
	expired := maps.Clone(m.horizon)
	m.records = slices.DeleteFunc(m.records, func(r modelRecord) bool {
		if r.offset >= until {
			return false
		}
		if r.aborted || r.offset < newest[r.key] {
			return true
		}
		if horizon, ok := expired[r.batch]; ok && r.value == "-" && horizon <= now {
			return true
		}
		if _, ok := m.horizon[r.batch]; !ok && r.value == "-" {
			m.horizon[r.batch] = now + modelRetention
		}
		return false
	})
}

// stored returns the data records of a log.
func stored(t *rapid.T, p *logstore.Partition) []modelRecord {
	var all []modelRecord
	for _, s := range p.Views.Log.Segments() {
		w := s.Walk(0)
		var d batch.Decoding
		for w.Next() {
			if err := w.Decode(&d.Decoder, &d.Records); err != nil {
				t.Fatal(err)
			}
			var r batch.Record
			for !w.Header.Attributes.Control() && d.Records.Next(&r) {
				value := string(r.Value)
				if r.Value == nil {
					value = "-"
				}
				all = append(all, modelRecord{offset: r.Offset, key: string(r.Key), value: value})
			}
			if err := d.Records.Err(); err != nil {
				t.Fatal(err)
			}
		}
		if w.IOErr != nil {
			t.Fatal(w.IOErr)
		}
		w.Close()
	}
	return all
}

// TestCompactAgainstModel: after any sequence of appends, transactions, rolls and passes, a log has
// exactly the expected records, also after a restart.
//
// A pass cleans the sealed segments, up to the first one that has the last stable offset or a record younger than
// min.compaction.lag.ms. It merges segments that have shrunk, up to segment.bytes, and removes the records of aborted
// transactions. Tombstones and markers stay for delete.retention.ms after the first pass that saw them. A marker also stays
// as long as its transaction has a record.
func TestCompactAgainstModel(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		now := int64(1_800_000_000_000)
		opts := logstore.Options{Disk: memdisk.New(), Clock: func() time.Time { return time.UnixMilli(now) }, Config: config.Server{
			"log.cleaner.enable": "false", "log.cleaner.dedupe.buffer.size": rapid.SampledFrom([]string{"60", "200", "100000"}).Draw(rt, "buffer"),
		}}
		const dir = "/logs"
		s := openStore(t, dir, opts)
		p := teststore.NewTopic(t, s, "t", teststore.Compacted("delete.retention.ms", fmt.Sprint(modelRetention),
			"segment.bytes", rapid.SampledFrom([]string{"300", "1000", "5000"}).Draw(rt, "segment.bytes"),
			"index.interval.bytes", "100", "compression.type", rapid.SampledFrom([]string{"producer", "lz4"}).Draw(rt, "codec")))
		m := &cleanedModel{open: map[int64]int64{}, horizon: map[int64]int64{}}
		sequence := map[int64]int32{}
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			switch step := rapid.IntRange(0, 12).Draw(rt, "step"); step {
			case 0:
				now += int64(rapid.IntRange(1, 800).Draw(rt, "ms"))
			case 1, 2:
				for producer := range m.open {
					m.endTxn(rt, t, p, producer, step == 1, now)
				}
			case 3:
				teststore.Roll(t, p)
			case 4:
				m.compact(rt, p, now)
			case 5:
				teststore.Close(t, s)
				s = openStore(t, dir, opts)
				p = teststore.Partition(t, s, "t-0")
			default:
				m.append(rt, t, p, int64(rapid.IntRange(0, 3).Draw(rt, "producer")), sequence, now)
			}
		}
		m.compact(rt, p, now)
		teststore.Close(t, s)
		s = openStore(t, dir, opts)
		m.verify(rt, teststore.Partition(t, s, "t-0"))
		teststore.Close(t, s)
	})
}

func (m *cleanedModel) append(rt *rapid.T, t *testing.T, p *logstore.Partition, producer int64, sequence map[int64]int32, now int64) {
	records := rapid.SliceOfN(rapid.Custom(func(rt *rapid.T) modelRecord {
		return modelRecord{key: rapid.SampledFrom([]string{"a", "b", "c", "d", ""}).Draw(rt, "key"), value: rapid.SampledFrom([]string{"", "-", "value"}).Draw(rt, "value")}
	}), 1, 5).Draw(rt, "records")
	opts := batch.BuilderOptions{}
	if producer > 0 {
		opts = batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer, BaseSequence: sequence[producer]}}
		sequence[producer] += int32(len(records))
	}
	info, err := p.AppendBatch(testbatch.New(t, opts, func(b *batch.Builder) {
		for i, r := range records {
			value := []byte(r.value)
			if r.value == "-" {
				value = nil
			}
			b.Append(now+int64(i), []byte(r.key), value, nil)
		}
	}))
	if err != nil || info.FirstOffset != m.end {
		rt.Fatalf("append: %+v, want %d: %v", info, m.end, err)
	}
	for i, r := range records {
		r.offset, r.batch, r.producer = m.end+int64(i), m.end, producer
		m.records = append(m.records, r)
	}
	if _, ok := m.open[producer]; !ok && producer > 0 {
		m.open[producer] = m.end
	}
	m.end += int64(len(records))
}

func (m *cleanedModel) endTxn(rt *rapid.T, t *testing.T, p *logstore.Partition, producer int64, abort bool, now int64) {
	kind := batch.ControlCommit
	if abort {
		kind = batch.ControlAbort
	}
	if _, err := p.AppendBatch(testbatch.Ended(t, kind, producer, 0, 0, now)); err != nil {
		rt.Fatal(err)
	}
	for i := range m.records {
		if r := &m.records[i]; r.producer == producer {
			r.aborted = r.aborted || abort
			r.producer = 0
		}
	}
	delete(m.open, producer)
	m.end++
}

func (m *cleanedModel) compact(rt *rapid.T, p *logstore.Partition, now int64) {
	did, err := p.Compact(rt.Context())
	if err != nil {
		rt.Fatal(err)
	}
	stable := m.end
	for _, first := range m.open {
		stable = min(stable, first)
	}
	until := int64(0)
	segs := p.Views.Log.Segments()
	for _, s := range segs[1:] {
		if s.Base <= stable {
			until = s.Base
		}
	}
	if len(segs) > 1 && did.To != until {
		rt.Fatalf("cleaned up to %d, want %d", did.To, until)
	}
	m.clean(until, now)
	m.verify(rt, p)
	verifyEmpty(rt, p, until)
}

// verifyEmpty checks what is left without records after a pass up to an offset: only the last batch of a producer or of
// the pass, and no segment but the last one of the pass.
func verifyEmpty(rt *rapid.T, p *logstore.Partition, until int64) {
	producers := p.Views.Log.LastRecords()
	for _, s := range p.Views.Log.Segments() {
		records := int32(0)
		w := s.Walk(0)
		for w.Next() {
			h := &w.Header
			records += h.Count
			last, active := producers[h.ProducerID]
			needed := h.NextOffset() == until || active && last.DataOffset == h.LastOffset()
			if h.Count == 0 && !needed {
				rt.Fatalf("an empty batch is left at offset %d", h.BaseOffset)
			}
		}
		w.Close()
		if records == 0 && s.Next() < until {
			rt.Fatalf("segment %d has no records", s.Base)
		}
	}
}

func (m *cleanedModel) verify(rt *rapid.T, p *logstore.Partition) {
	var want []modelRecord
	for _, r := range m.records {
		want = append(want, modelRecord{offset: r.offset, key: r.key, value: r.value})
	}
	if got := stored(rt, p); !slices.Equal(got, want) {
		rt.Fatalf("the log has\n%+v, want\n%+v", got, want)
	}
	if p.EndOffset() != m.end {
		rt.Fatalf("the log ends at %d, want %d", p.EndOffset(), m.end)
	}
	var damage []check.Finding
	_, err := check.Run(rt.Context(), []string{p.Views.Log.Dir.Path}, check.Options{Disk: p.Views.Log.Env.Disk, Found: func(f check.Finding) {
		if f.Damage {
			damage = append(damage, f)
		}
	}})
	if err != nil || len(damage) > 0 {
		rt.Fatalf("%+v, %v", damage, err)
	}
}
