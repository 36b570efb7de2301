package partition

import (
	"bytes"
	"encoding/binary"
	"errors"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
)

// Producer snapshots are written when a log rolls or is closed. So to find the open transactions of a mirror that runs
// or was killed, a restore would have to read the last segment of each partition. A bookmark saves that: it is a snapshot
// at a recent offset, in layout.BookmarkFile. It begins with the identity of the batch before that offset, and counts only
// while the log has this batch. So neither a truncation nor a recovery needs to know about it.

// bookmarkInterval is the least number of bytes between two bookmarks.
const bookmarkInterval = 1 << 20

// batchIdentity returns the bytes that identify a batch: its last offset, its leader epoch and its checksum.
func batchIdentity(h *batch.Header) []byte {
	be := binary.BigEndian
	return be.AppendUint32(be.AppendUint32(be.AppendUint64(nil, uint64(h.LastOffset())), uint32(h.PartitionLeaderEpoch)), h.CRC)
}

const identitySize = 16

// SyncWithBookmark is like Sync. If enough batches were fetched since the last bookmark, it also writes a new one.
func (p *Log) SyncWithBookmark() error {
	bookmark, txnIndex := p.newBookmark()
	if err := p.Sync(); err != nil || bookmark == nil {
		return err
	}
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	if p.checkNames() == nil && layout.SyncIfExists(p.Env.Disk, txnIndex) == nil {
		_ = layout.WriteFile(p.Env.Disk, p.Path(layout.BookmarkFile), bookmark, false) // without it, a restore only takes longer
	}
	return nil
}

// newBookmark returns the bookmark for the end of the log, or nil if none is due. txnIndex is the path of the
// transaction index that has the aborted transactions before it.
func (p *Log) newBookmark() (bookmark []byte, txnIndex string) {
	const perProducer = 1 << 10 // so that bookmarks are a small part of what is written
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Env.Bucket != nil {
		return nil, "" // summarize writes it
	}
	if p.unmarked < bookmarkInterval+perProducer*int64(len(p.producers.ByID)) || p.lastFetched.NextOffset() != p.EndOffset() {
		return nil, ""
	}
	p.unmarked = 0
	return index.AppendProducers(batchIdentity(&p.lastFetched), p.producers.Entries()), p.active().Path(layout.SuffixTxn)
}

// ReadBookmark returns the state of the producers at an offset, up to which the log and its transaction indexes are
// durable. It returns an error if the log has no valid bookmark.
func (p *Log) ReadBookmark() (entries []index.ProducerEntry, offset int64, err error) {
	if summary := p.followedSummary(); summary != nil {
		if entries, ok, err := p.summarizedProducers(summary); ok || err != nil {
			return entries, summary.Active.Next, err
		}
	}
	file, err := layout.ReadFile(p.Env.Disk, p.Path(layout.BookmarkFile))
	if err != nil {
		return nil, 0, err
	}
	outdated := errors.New("the log lacks the batch of its bookmark")
	if len(file) < identitySize {
		return nil, 0, outdated
	}
	last := int64(binary.BigEndian.Uint64(file))
	if last < p.LogStartOffset() || last >= p.EndOffset() {
		return nil, 0, outdated
	}
	h, err := p.headerAt(last)
	if err != nil || h == nil || !bytes.Equal(batchIdentity(h), file[:identitySize]) {
		return nil, 0, errors.Join(outdated, err)
	}
	entries, err = index.ParseProducers(file[identitySize:])
	return entries, last + 1, err
}
