package partition

import (
	"maps"
	"slices"

	"klogfs/batch"
)

// AppendUnfetched appends a batch that a mirror has made itself. It sets the batch's offsets, and gives it the last leader
// epoch of the log. From then on, the log is no copy of a leader's. Only one goroutine may append at a time.
func (p *Log) AppendUnfetched(data []byte) error {
	batch.SetBaseOffset(data, p.EndOffset())
	batch.SetPartitionLeaderEpoch(data, max(p.LastEpoch(), 0))
	var f Fetched
	if err := f.Parse(data); err != nil {
		return err
	}
	return p.AppendFetched(&f)
}

// AbortUnfetched aborts the open transactions of a mirror's log with AppendUnfetched, because their markers will never be
// fetched.
func (p *Log) AbortUnfetched() error {
	for _, producer := range slices.Sorted(maps.Keys(p.Txns.Open())) {
		marker, err := p.abortMarker(producer)
		if err == nil {
			err = p.AppendUnfetched(marker)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *Log) abortMarker(producer int64) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return nil, err
	}
	marker, _, err := p.producers.NextMarker(producer, 0, batch.ControlAbort, p.Shared.Now())
	return marker, err
}
