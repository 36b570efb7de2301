package partition

import (
	"errors"
	"log/slog"
	"slices"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// leaderEpoch returns the newest leader epoch of our own log, or 0 if it has none. The caller must
// hold mu.
func (p *Log) leaderEpoch() int32 { return newestEpoch(p.epochs) }

func newestEpoch(epochs []layout.Epoch) int32 {
	if n := len(epochs); n > 0 {
		return epochs[n-1].Epoch
	}
	return 0
}

// startEpoch starts a new leader epoch, as a broker does when it becomes the leader
// (Partition.makeLeader). The checkpoint gets the epoch with its first record. But if a crash has
// lost records of an epoch, copies of them may exist elsewhere, so no other records may have that
// epoch: then the checkpoint gets the new epoch immediately. readErr is the error of reading the
// checkpoint.
func (p *Log) startEpoch(readErr error) error {
	lost, err := p.repairEpochs(readErr)
	if err != nil {
		return err
	}
	if p.Env.Mirror { // only the cluster starts epochs
		if lost >= 0 {
			p.saveEpoch()
		}
		return nil
	}
	if len(p.epochs) > 0 || lost >= 0 {
		p.ownEpoch = max(p.leaderEpoch(), lost) + 1
	}
	p.assignEpoch()
	if lost >= 0 {
		p.saveEpoch()
	}
	return nil
}

// assignEpoch lets the epoch of this store begin at the end of the log, unless it has begun
// (LeaderEpochFileCache.assign). This removes earlier epochs that have no records.
func (p *Log) assignEpoch() {
	if n := len(p.epochs); n > 0 && p.epochs[n-1].Epoch == p.ownEpoch {
		return
	}
	p.epochs = append(epochsBelow(p.epochs, p.end.Load()), layout.Epoch{Epoch: p.ownEpoch, StartOffset: p.end.Load()})
	p.epochWritten = false
}

// saveEpoch writes the epoch of this store to the checkpoint before its first record is written.
// After a power failure, the file may have an older record at that position, which an earlier power
// failure seemed to have removed. The checkpoint shows that it is outdated. If the disk is full,
// the next append tries again. Until then, the epochs can be rebuilt from the log.
func (p *Log) saveEpoch() {
	if !p.epochWritten {
		p.epochWritten = p.tryWriteEpochs()
	}
}

// epochsBelow returns a copy of the epochs that begin below an offset
// (LeaderEpochFileCache.truncateFromEnd).
func epochsBelow(epochs []layout.Epoch, end int64) []layout.Epoch {
	n := len(epochs)
	for n > 0 && epochs[n-1].StartOffset >= end {
		n--
	}
	return slices.Clone(epochs[:n])
}

// ReadEpochs reads the leader epoch checkpoint.
func (p *Log) ReadEpochs() ([]layout.Epoch, error) {
	file, err := p.readFile(layout.EpochFile)
	if err != nil {
		return nil, err
	}
	return layout.ParseEpochs(file)
}

// brokerEpochs returns the leader epochs of a broker's log up to an offset. It reads them each
// time, because the broker starts new ones. They come from the checkpoint or, if that is missing,
// damaged or outdated, from the batches.
func (p *Log) brokerEpochs(end int64) ([]layout.Epoch, error) {
	newest, err := p.lastBatchEpoch()
	if err != nil {
		return nil, err
	}
	epochs, err := p.ReadEpochs()
	if inbucket.Failed(err) && inbucket.Lost(p.Env.Disk, err) == 0 {
		return nil, err
	}
	epochs = epochsFrom(epochsBelow(epochs, end+1), p.LogStartOffset())
	if newest < 0 || err == nil && len(epochs) > 0 && newestEpoch(epochs) >= newest {
		return epochs, nil
	}
	return p.scanEpochs()
}

// brokerLeaderEpoch returns the newest leader epoch of a broker's log, or 0 if there is none.
// Unlike brokerEpochs, it never reads the whole log.
func (p *Log) brokerLeaderEpoch() (int32, error) {
	newest, err := Retry(p, p.lastBatchEpoch)
	epochs, _ := p.ReadEpochs() // without a checkpoint, the last batch has the newest epoch
	return max(newest, newestEpoch(epochsBelow(epochs, p.end.Load()+1)), 0), err
}

// lastBatchEpoch returns the leader epoch of the last batch, or −1 if there is none.
func (p *Log) lastBatchEpoch() (int32, error) {
	if last := p.knownLastBatch(); last != nil {
		return last.PartitionLeaderEpoch, nil
	}
	for _, s := range slices.Backward(p.Segments()) {
		pos, err := s.SeekOffset(s.Next())
		if err != nil {
			return -1, err
		}
		w := s.Walk(pos)
		last := batch.Header{PartitionLeaderEpoch: -1}
		for w.Next() {
			if w.Err == nil {
				last = w.Header
			}
		}
		err = w.IOErr
		w.Close()
		if last.Length > 0 || err != nil {
			return last.PartitionLeaderEpoch, err
		}
	}
	return -1, nil
}

// repairEpochs checks the epochs that were read from the checkpoint, and corrects them. err is the
// error of reading them. If there was an error, or if the epochs don't fit the end of the log, it
// rebuilds them from the batches. It returns the newest epoch that begins beyond the end of the
// log, or −1 if there is none.
func (p *Log) repairEpochs(err error) (int32, error) {
	lost := int32(-1)
	if n := len(p.epochs); n > 0 && p.epochs[n-1].StartOffset > p.end.Load() {
		lost = p.epochs[n-1].Epoch
		p.epochs = epochsBelow(p.epochs, p.end.Load()+1)
	}
	read := p.epochs
	p.epochs = epochsFrom(read, p.LogStartOffset())
	if err == nil {
		err = p.verifyEpochs()
	}
	if inbucket.Failed(err) {
		return lost, err
	}
	if err == nil {
		if len(read) > 0 && read[0] != p.epochs[0] {
			p.tryWriteEpochs() // the file has epochs of deleted records
		}
		return lost, nil
	}
	if p.end.Load() == p.LogStartOffset() {
		p.epochs = nil
		if p.Env.Mirror { // a crash may have torn its first checkpoint, which a broker wouldn't accept
			p.tryWriteEpochs()
		}
		return lost, nil
	}
	p.Env.Log.Warn("rebuilding the leader epoch checkpoint from the log", slog.Any("cause", err))
	if p.epochs, err = p.scanEpochs(); err != nil {
		return lost, err
	}
	p.tryWriteEpochs()
	return lost, nil
}

// Reasons to rebuild the leader epoch checkpoint.
var (
	errNoEpochs    = errors.New("it has no entries")
	errEpochBehind = errors.New("it lacks the epoch of the last batch")
)

// verifyEpochs returns an error if the epochs lack some that the log has.
func (p *Log) verifyEpochs() error {
	switch {
	case p.end.Load() == p.LogStartOffset():
		return nil
	case len(p.epochs) == 0:
		return errNoEpochs
	case p.lacksNewestEpoch():
		return errEpochBehind
	case p.Env.Mirror: // the leader relies on this epoch, and the files of a backup may be from different moments
		last, err := p.headerAt(p.end.Load() - 1)
		if last != nil && last.PartitionLeaderEpoch >= 0 && last.PartitionLeaderEpoch != EpochAt(p.epochs, last.LastOffset()) {
			return errEpochBehind
		}
		return err
	}
	return nil
}

// lacksNewestEpoch reports whether the last batch has a newer epoch than the checkpoint. This
// happens if the process stops between the two writes.
func (p *Log) lacksNewestEpoch() bool {
	segs := p.Segments()
	if len(segs) == 0 {
		return false
	}
	last := segs[len(segs)-1].LastHeader()
	return last.Length > 0 && last.Magic >= batch.Magic && last.PartitionLeaderEpoch > p.leaderEpoch()
}

// scanEpochs reads the leader epochs from the batches.
func (p *Log) scanEpochs() ([]layout.Epoch, error) {
	var epochs []layout.Epoch
	for _, s := range p.Segments() {
		w := s.Walk(0)
		for w.Next() {
			n := len(epochs)
			epoch := w.Header.PartitionLeaderEpoch
			if w.Err == nil && epoch >= 0 && (n == 0 || epoch > epochs[n-1].Epoch) {
				epochs = append(epochs, layout.Epoch{Epoch: epoch, StartOffset: w.Header.BaseOffset})
			}
		}
		err := w.IOErr
		w.Close()
		if err != nil {
			return nil, err
		}
	}
	if len(epochs) > 0 {
		// The cleaner may have removed the first records.
		epochs[0].StartOffset = min(epochs[0].StartOffset, p.LogStartOffset())
	}
	return epochs, nil
}

// createEpochs writes the checkpoint of an empty log. The caller must sync the directory. A mirror may create thousands of logs
// at once, so it begins with an empty file, as a broker does. That needs no sync of its own.
func (p *Log) createEpochs() error {
	if !p.Env.Mirror || len(p.epochs) > 0 {
		return p.writeEpochs()
	}
	p.epochsMu.Lock()
	defer p.epochsMu.Unlock()
	err := layout.WriteFile(p.Env.Disk, p.Path(layout.EpochFile), nil, false)
	p.hasEmptyEpochs = err == nil
	return err
}

// writeEpochs writes the leader epoch checkpoint.
func (p *Log) writeEpochs() error {
	p.epochsMu.Lock()
	defer p.epochsMu.Unlock()
	return p.replaceEpochs(layout.AppendEpochs(nil, p.epochs))
}

// replaceEpochs makes the content of the checkpoint durable. The caller must hold epochsMu.
func (p *Log) replaceEpochs(file []byte) error {
	wasEmpty := p.hasEmptyEpochs
	p.hasEmptyEpochs = false
	if wasEmpty { // there is nothing to lose, and repairEpochs mends a torn file
		return layout.WriteFile(p.Env.Disk, p.Path(layout.EpochFile), file, true)
	}
	return layout.ReplaceFile(p.Env.Disk, p.Path(layout.EpochFile), file)
}

// writeEpochsUnlocked is like writeEpochs, but the caller must not hold mu, and appends don't wait for the disk.
func (p *Log) writeEpochsUnlocked() error {
	p.mu.Lock()
	file := layout.AppendEpochs(nil, p.epochs)
	p.epochsMu.Lock()
	defer p.epochsMu.Unlock()
	p.mu.Unlock()
	return p.replaceEpochs(file)
}

// tryWriteEpochs is like writeEpochs, but only logs an error, and reports whether it succeeded. An
// outdated checkpoint is rebuilt from the log.
func (p *Log) tryWriteEpochs() bool {
	err := p.writeEpochs()
	p.conditions.Report(p.Env.Log, slog.LevelWarn, "can't write the leader epoch checkpoint, will rebuild it from the log if necessary", err)
	return err == nil
}

// EpochAt returns the leader epoch of an offset, or −1 if the offset is before the first epoch.
func EpochAt(epochs []layout.Epoch, offset int64) int32 {
	next := sort.Search(len(epochs), func(i int) bool { return epochs[i].StartOffset > offset })
	if next == 0 {
		return -1
	}
	return epochs[next-1].Epoch
}
