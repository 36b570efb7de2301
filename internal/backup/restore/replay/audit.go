package replay

import (
	"context"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/internal/backup"
)

// An audit compares a compacted log with the backup. Each restored record that the log has must be the backup's one, at the offset
// that it has got. A record may be missing only if a consumer ends with the same value for its key: a later record has replaced it, or
// it is a tombstone, and the earlier values are gone, too.
type audit struct {
	p *partition
	// want is the backup's next record, or nil. rows begins with its row, if it has one.
	want *batch.Record
	rows []row
	next func() (*batch.Record, error, bool)
	stop func()
	// err is the error of reading the backup.
	err error

	seeds [2]maphash.Seed
	// visible has the keys for which a consumer has got a value so far.
	visible map[keyHash]struct{}
	// wrong has the keys for which that differs from the backup, and the old offset of the record that is missing.
	wrong map[keyHash]int64
}

type keyHash [2]uint64

// newAudit returns an audit. The caller must call stop.
func newAudit(ctx context.Context, p *partition, rows []row) *audit {
	a := &audit{
		p: p, rows: rows, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		visible: map[keyHash]struct{}{}, wrong: map[keyHash]int64{},
	}
	a.next, a.stop = iter.Pull2(p.records(ctx, p.source.Start))
	a.advance()
	return a
}

func (a *audit) hash(key []byte) keyHash {
	return keyHash{maphash.Bytes(a.seeds[0], key), maphash.Bytes(a.seeds[1], key)}
}

func (a *audit) advance() { a.want, a.err, _ = a.next() }

// wantedOffset returns the offset that want has got, or −1 if it was removed before that was noted.
func (a *audit) wantedOffset() int64 {
	for len(a.rows) > 0 && a.rows[0].old+a.rows[0].count <= a.want.Offset {
		a.rows = a.rows[1:]
	}
	if len(a.rows) == 0 || a.want.Offset < a.rows[0].old {
		return -1
	}
	return a.rows[0].new + a.want.Offset - a.rows[0].old
}

// missUntil notes that the log lacks the restored records before an offset that it hasn't shown yet.
func (a *audit) missUntil(offset int64) {
	for ; a.want != nil && a.wantedOffset() < offset; a.advance() {
		key := a.hash(a.want.Key)
		if _, visible := a.visible[key]; visible || a.want.Value != nil {
			a.wrong[key] = a.want.Offset
		} else {
			delete(a.wrong, key)
		}
	}
}

// addBatch goes through the next batch of the log. restored is set if it is from the restore's producer.
func (a *audit) addBatch(h *batch.Header, bytes []byte, restored bool) error {
	if h.Attributes.Control() {
		return nil
	}
	d := batch.NewDecoding()
	defer d.Release()
	if err := decode(d, bytes); err != nil {
		return err
	}
	var got batch.Record
	for d.Records.Next(&got) {
		if err := a.add(&got, restored); err != nil {
			return err
		}
	}
	if err := d.Records.Err(); err != nil {
		return fmt.Errorf("decode the cluster's batch at offset %d: %s", h.BaseOffset, err.Error())
	}
	return nil
}

func (a *audit) add(got *batch.Record, restored bool) error {
	a.missUntil(got.Offset)
	expected := restored && a.want != nil && a.wantedOffset() == got.Offset
	switch {
	case a.err != nil:
		return a.err
	case expected && !backup.IsSameRecord(got, a.want):
		return a.p.differs(got.Offset, a.want.Offset)
	case expected:
		a.advance()
	case restored && !a.p.hasShrunk():
		return fmt.Errorf("offset %d in the cluster has a restored record that doesn't belong there: %s", got.Offset, a.p.beginAnew())
	}
	key := a.hash(got.Key)
	delete(a.wrong, key)
	if got.Value == nil {
		delete(a.visible, key)
	} else {
		a.visible[key] = struct{}{}
	}
	return nil
}

// finish returns the old offset of the first record that must not be missing but is, or −1.
func (a *audit) finish() (int64, error) {
	a.missUntil(math.MaxInt64)
	if len(a.wrong) == 0 {
		return -1, a.err
	}
	return slices.Min(slices.Collect(maps.Values(a.wrong))), a.err
}
