package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// readSummaryFile returns the content of the summary's file, or nothing if the file is missing or lost.
func (p *Log) readSummaryFile() ([]byte, error) {
	file, err := inbucket.ReadFile(p.Env.Disk, p.Path(inbucket.SummaryFile))
	if inbucket.Lost(p.Env.Disk, err) > 0 {
		return nil, nil
	}
	return file, layout.IgnoreMissing(err)
}

// matchingSummary decodes a summary. It returns nil unless that describes the last segment among the files.
func matchingSummary(file []byte, files []disk.Info) *inbucket.Summary {
	summary, err := inbucket.ParseSummary(file)
	if err != nil {
		return nil
	}
	a := &summary.Active
	want := map[string]int64{layout.SuffixLog: a.Size, layout.SuffixOffset: a.OffsetBytes, layout.SuffixTime: a.TimeBytes, layout.SuffixTxn: a.TxnBytes}
	have := map[string]int64{layout.SuffixTxn: 0}
	for _, f := range files {
		base, suffix, ok := layout.ParseSegmentFile(f.Name)
		_, wanted := want[suffix]
		switch {
		case !ok || base < a.Base:
		case suffix == layout.SuffixLog+layout.SuffixSwap:
			return nil
		case suffix == layout.SuffixLog && (base > a.Base || !isUnchanged(a, f)):
			return nil
		case wanted && base == a.Base:
			have[suffix] = f.Size
		}
	}
	if !maps.Equal(have, want) {
		return nil
	}
	return summary
}

// isUnchanged reports whether a log file is the one that was summarized. Its time shows if a program that knows no
// summaries has truncated it, and then appended as many bytes.
func isUnchanged(a *inbucket.Segment, log disk.Info) bool {
	return log.Size == a.Size && log.ModTime.UnixMilli() == a.Modified
}

// summarizedProducers returns the producers at the end of a summary. ok is false if the bookmark is another one.
func (p *Log) summarizedProducers(summary *inbucket.Summary) (entries []index.ProducerEntry, ok bool, err error) {
	if !summary.Bookmarked {
		return summary.Producers, true, nil
	}
	file, err := inbucket.ReadFile(p.Env.Disk, p.Path(layout.BookmarkFile))
	if err != nil || len(file) < identitySize || inbucket.Checksum(file) != summary.BookmarkCRC {
		return nil, false, layout.IgnoreMissing(err)
	}
	older, err := index.ParseProducers(file[identitySize:])
	if err != nil {
		return nil, false, nil //nolint:nilerr // the log has the producers, too
	}
	byID := map[int64]index.ProducerEntry{}
	for _, e := range slices.Concat(older, summary.Producers) {
		byID[e.ProducerID] = e
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		entries = append(entries, byID[id])
	}
	return entries, true, nil
}

// resume takes the place of recover and loadProducers if our own log has a matching summary. It reads no segment.
func (p *Log) resume(files []disk.Info) (resumed bool, err error) {
	if p.Env.Bucket == nil {
		return false, p.removeSummary(files)
	}
	file, err := p.readSummaryFile()
	summary := matchingSummary(file, files)
	if summary == nil {
		return false, err
	}
	entries, ok, err := p.summarizedProducers(summary)
	if !ok {
		return false, err
	}
	p.active().Resume(summary)
	p.recoveryPoint.Store(min(p.Durable(), summary.Active.Next))
	p.producers = txn.NewProducers(entries, summary.Active.Next)
	p.Txns.Track(p.producers)
	p.adoptSummary(summary)
	return true, nil
}

// adoptSummary restores what the next summary continues.
func (p *Log) adoptSummary(summary *inbucket.Summary) {
	p.summary = summary
	p.untouched = true
	p.lastBatch.Store(&summary.Last)
	if summary.Bookmarked {
		p.newerProducers = map[int64]bool{}
		for _, e := range summary.Producers {
			p.newerProducers[e.ProducerID] = true
		}
	}
	r := p.Env.Bucket
	r.Verified.Store(summary.Verified)
	r.CleanedAt.Store(summary.CleanedAt)
	r.FirstDirty.Store(&summary.FirstDirty)
}

// resumeSnapshots finds the newest snapshot of the producers in a log that was resumed.
func (p *Log) resumeSnapshots(files []disk.Info) error {
	snapshots, err := p.usefulSnapshots(files, p.EndOffset())
	p.snapshotAt = p.LogStartOffset()
	if n := len(snapshots); n > 0 {
		p.snapshotAt = snapshots[n-1].offset
	}
	return err
}

// removeSummary removes the summary from a log that was copied out of a bucket, because nobody updates it here.
func (p *Log) removeSummary(files []disk.Info) error {
	_, found := slices.BinarySearchFunc(files, inbucket.SummaryFile, func(f disk.Info, name string) int { return strings.Compare(f.Name, name) })
	if !found {
		return nil
	}
	return layout.IgnoreMissing(p.Env.Disk.Remove(p.Path(inbucket.SummaryFile)))
}

// findLastBatch reads the header of the last batch of our own log in a bucket, so that summarize needn't.
func (p *Log) findLastBatch() error {
	end := p.EndOffset()
	if p.Env.Bucket == nil || end <= p.Segments()[0].Base {
		return nil
	}
	last, err := p.headerAt(end - 1)
	if err != nil {
		return fmt.Errorf("read the last batch: %w", err)
	}
	p.lastBatch.Store(last)
	return nil
}

// verifyTimeIndexes compares the time indexes of our own log in a bucket with its sealed segments, unless that was
// done. It is for logs that were written on another disk.
func (p *Log) verifyTimeIndexes() {
	r := p.Env.Bucket
	if r == nil || r.Verified.Load() {
		return
	}
	segs := p.Segments()
	for _, s := range segs[:len(segs)-1] {
		if err := verifyTimeIndex(s); err != nil {
			p.Env.Log.Warn("can't verify a time index, so readers need more requests until the next start", slog.Int64("segment", s.Base), slog.Any("cause", err))
			return
		}
	}
	r.Verified.Store(true)
}

func verifyTimeIndex(s *segment.Segment) error {
	newest, err := s.MaxTimestamp() // rebuilds a wrong index
	if err != nil {
		return err
	}
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixTime))
	if err != nil {
		return err
	}
	last, err := inbucket.ReadRange(s.Env.Disk, s.Path(layout.SuffixTime), max(info.Size-index.TimeEntrySize, 0), info.Size)
	if err != nil {
		return err
	}
	stated := int64(index.NoTimestamp)
	if len(last) == index.TimeEntrySize {
		stated = index.DecodeTime(last).Timestamp
	}
	if stated != newest || info.Size%index.TimeEntrySize != 0 {
		return errors.New("it doesn't end with the largest timestamp")
	}
	return inbucket.InlineLastTime(s.Env.Disk, s.Path(layout.SuffixTime), last)
}
