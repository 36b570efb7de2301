package view

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"log/slog"
	"path/filepath"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/format"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// isBesideLog reports whether the file for the text index is next to the segment. Others are in the cache directory.
func (t *segmentText) isBesideLog() bool { return t.seg.Env.Own }

// fileName returns the path of the file for the text index, or "" if the index is not saved.
func (t *segmentText) fileName() string {
	switch {
	case t.selection != nil:
		return ""
	case t.isBesideLog():
		return t.seg.Path(layout.TextIndexes[t.format.Format])
	case t.views.opts.CacheDir == "":
		return ""
	}
	return t.views.cachePath(layout.SegmentFile(t.seg.Base, layout.TextIndexes[t.format.Format]))
}

// cachePath returns the path of a file of the log in the cache directory.
func (v *Views) cachePath(name string) string {
	const hashSize = 8
	dir := sha256.Sum256([]byte(v.Log.Dir.Path))
	return filepath.Join(v.opts.CacheDir, hex.EncodeToString(dir[:hashSize]), v.Log.Name(), name)
}

// load reads the text index from its file. It returns false if that was done before. If there is no
// file of this log, the text is measured, from the log start offset on.
func (t *segmentText) load() bool {
	if t.isLoaded() {
		return false
	}
	saved, start := t.readFile(), int64(0)
	if saved != nil {
		start = saved.From()
	} else if t.covered() == 0 {
		start = t.logStart()
	}
	if t.seg.Sealed() && t.seg.Size() == 0 { // there is nothing to measure, but offsets may be missing
		w := t.seg.Walk(0)
		w.Next()
		t.addMissing(t.views.Log.Missing(w))
		w.Close()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.loaded && t.index.Covered() == 0 { // if another call was faster, readers may know positions
		t.index.Begin(start)
	}
	t.loaded = true
	t.useSaved(saved)
	return true
}

// useSaved replaces the index by a saved one, if that covers more. saved may be nil. The caller must hold mu.
func (t *segmentText) useSaved(saved *index.Text) {
	// Readers may know positions in a text that starts elsewhere.
	if saved != nil && saved.From() == t.index.From() && saved.Covered() > t.index.Covered() {
		t.index, t.unsaved = *saved, false
	}
}

// logStart returns the position of the first batch that isn't below the log start offset.
func (t *segmentText) logStart() int64 {
	start, err := t.views.Log.DecidedStart(false)
	if err != nil || t.selection != nil {
		return 0
	}
	pos, err := seekBatch(t.seg, start)
	if err != nil {
		return 0 // those who measure the text get the error
	}
	return pos
}

// loadNewest is like load. If the text isn't measured up to a position, it reads the file in the cache
// directory again, because another process may have measured the text since.
func (t *segmentText) loadNewest(readable int64) {
	if _, whole := t.end(readable); t.load() || whole || t.views.opts.CacheDir == "" || t.seg.Env.Own {
		return
	}
	saved := t.readFile()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.useSaved(saved)
}

// readFile reads the saved text index. It returns nil if none was saved for this log. A klogfs store has it
// next to the log, even if it is only read now.
func (t *segmentText) readFile() *index.Text {
	if t.selection != nil || inbucket.SkipsDamage(t.seg.Env.Disk) { // nothing shows whether an object was lost since
		return nil
	}
	if !t.views.Log.Dir.Foreign {
		if saved := t.readFrom(t.seg.Path(layout.TextIndexes[t.format.Format])); saved != nil || t.seg.Env.Own {
			return saved
		}
	}
	return t.readFrom(t.fileName())
}

// readFrom reads a text index from a file. It returns nil if the file has none that fits this log.
func (t *segmentText) readFrom(name string) *index.Text {
	s := t.seg
	if name == "" {
		return nil
	}
	file, err := layout.ReadFile(s.Env.Disk, name)
	if err != nil {
		return nil
	}
	saved, log, err := index.ParseText(file, textInterval)
	if err != nil {
		s.Env.Log.Debug("ignoring invalid text index, will measure the text", slog.Int64("segment", s.Base), slog.Any("cause", err))
		return nil
	}
	if !t.isCurrent(saved, log) {
		return nil
	}
	return saved
}

// isCurrent reports whether a saved text index is of this segment. The segment may have grown since, but the
// last batch must still be there: the log may have been truncated, or created again.
func (t *segmentText) isCurrent(saved *index.Text, log index.TextLog) bool {
	s := t.seg
	readable, err := t.views.Log.DecidedSize(s) // the index may have the records of an open transaction
	if err != nil || log.Size > readable || saved.From() > 0 && saved.From() > t.logStart() {
		return false
	}
	last, err := s.Header(saved.Last.Position)
	if err != nil || int64(last.CRC) != saved.Last.CRC {
		return false
	}
	if log.Size < s.Size() {
		if saved.Last.Position+int64(last.Size()) != log.Size {
			return false // zeros followed the last batch, and now another batch does
		}
	} else if info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog)); err != nil || info.ModTime.UnixNano() != log.Time || log.Next != s.Next() {
		return false // it may have damage now, or offsets may be missing at its end
	}
	current, err := t.formatSum(saved.Last)
	if err != nil || current != log.Format {
		return false
	}
	if t.format.Schemas == nil {
		return log.Schemas == ""
	}
	return t.format.Schemas.Confirm(log.Schemas)
}

// formatSum returns a checksum of what the text up to a batch depends on besides the log: the format and, for
// readers of committed records, the aborted transactions. Without these, both isolation levels share the index.
func (t *segmentText) formatSum(last index.TextBatch) (uint64, error) {
	var sample batch.Record
	if t.format.Format == format.TSV {
		sample.Key = []byte("\ufeff") // earlier releases didn't escape it; a new format.Version would outdate all formats
	}
	b := t.format.AppendRecord([]byte{format.Version}, &batch.Header{}, &sample) // it may have the topic's name
	if t.format.Format == format.Rows && t.format.SkipsUndecoded {
		b = append(b, "skips"...)
	}
	if t.views.Log.ReadsCommitted() && t.views.Log.Txns.InUse() {
		h, err := t.seg.Header(last.Position)
		if err != nil {
			return 0, err
		}
		aborted, err := t.views.Log.Txns.AbortedBetween(t.seg.Base, h.NextOffset())
		if err != nil {
			return 0, err
		}
		for _, txn := range aborted {
			b = txn.Append(b)
		}
	}
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:]), nil
}

// save writes the text index to its file if it has changed. If the segment is damaged, it writes nothing:
// the damage isn't in the file, so the next start must find it again.
func (t *segmentText) save() error {
	if t.isBesideLog() && t.seg.HasSwapSuffix() {
		return nil // the cleaner is renaming the segment's files, and might miss this one; Close tries again
	}
	name := t.fileName()
	if name == "" || !t.canSave() || t.views.isOutdated(t.format) { // keep the file that the current schemas may have saved
		return nil
	}
	content, err := t.encode()
	if layout.IsGone(err) || batch.IsCorruption(err) {
		return nil // a broker has just deleted the segment, or damage hides how a transaction ended
	}
	if err == nil && !t.isBesideLog() {
		err = t.seg.Env.Disk.Mkdir(filepath.Dir(name))
	}
	if err == nil {
		err = layout.WriteFile(t.seg.Env.Disk, name, content, false)
	}
	if err != nil {
		t.setUnsaved()
	}
	return err
}

// encode returns the content of the text index's file.
func (t *segmentText) encode() ([]byte, error) {
	info, err := t.seg.Env.Disk.Stat(t.seg.Path(layout.SuffixLog))
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	last := t.index.Last
	t.mu.Unlock()
	log := index.TextLog{Time: info.ModTime.UnixNano(), Next: t.seg.Next()}
	if log.Format, err = t.formatSum(last); err != nil {
		return nil, err
	}
	readable, err := t.readable()
	if err != nil {
		return nil, err
	}
	t.clearTruncated(readable) // else the checksum may have other transactions than the text
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.format.Schemas != nil { // with mu, so that the index needs no later answers
		log.Schemas = t.format.Schemas.Save()
	}
	t.unsaved = false
	log.Size = t.index.Covered()
	return t.index.Append(nil, log), nil
}

func (t *segmentText) setUnsaved() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unsaved = true
}

// canSave reports whether the index has changed, isn't empty, and has no damage and no passed transaction.
func (t *segmentText) canSave() bool {
	if len(t.passedTxns()) > 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unsaved && len(t.damaged) == 0 && t.index.Covered() > 0
}

// saveSealed saves the text index of a segment that no longer grows, once it covers the whole segment.
func (t *segmentText) saveSealed() {
	if t.seg.Sealed() && !t.seg.Gone() && t.covered() == t.seg.Size() {
		_ = t.trySave() // Close tries again
	}
}

// trySave saves the text index, and logs errors. Most callers ignore them, because the text can be measured
// again.
func (t *segmentText) trySave() error {
	err := t.save()
	if err != nil {
		level := slog.LevelWarn
		if t.isBesideLog() {
			level = slog.LevelDebug // the log has larger problems, or is being deleted
		}
		t.seg.Env.Log.Log(context.Background(), level, "text index not saved", slog.String("file", t.fileName()), slog.Any("cause", err))
	}
	return err
}
