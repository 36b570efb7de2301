package metalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// Read returns the metadata in a cluster's metadata log. If some of it is missing, Read returns an error and the rest.
func Read(log *partition.Log) (*Image, error) {
	r := newReader(log)
	err := r.refresh()
	return r.image, cmp.Or(err, r.skipped, findGap(log))
}

// findGap returns an error if offsets are missing, as those of a lost segment. Nobody compacts a metadata log.
func findGap(log *partition.Log) error {
	next := log.LogStartOffset()
	end := log.EndOffset() // before the walk, because the log may grow
	for _, s := range log.Segments() {
		w := s.Walk(0)
		for w.Next() && w.Err == nil && w.Header.BaseOffset <= next {
			next = max(next, w.Header.NextOffset())
		}
		err := w.IOErr
		w.Close()
		if err != nil {
			return err
		}
	}
	if next < end {
		return fmt.Errorf("%s lacks the records from offset %d", log.Name(), next)
	}
	return nil
}

// TopicConfigs are the topic configurations in a metadata log, which is read once and then for new
// records only. The zero value is ready to use, by several goroutines at once.
type TopicConfigs struct {
	mu        locks.Mutex[locks.ClusterConfigMu]
	reader    *reader
	shortened int64 // TimesShortened of the log when it was read
}

// Get returns the configuration of a topic, or nil if it is unknown. log is the cluster's metadata
// log. If it can't be read, Get returns an error and what it has read before.
func (c *TopicConfigs) Get(log *partition.Log, topic string) (map[string]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.refresh(log)
	return maps.Clone(c.reader.image.Configs[topic]), err
}

// Topics is like Get, but returns the cluster's topics by their IDs.
func (c *TopicConfigs) Topics(log *partition.Log) (map[string]Topic, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.refresh(log)
	topics := make(map[string]Topic, len(c.reader.image.Topics))
	for id, t := range c.reader.image.Topics {
		topics[id] = *t
	}
	return topics, err
}

// Image is like Get, but returns an image that has only the cluster's topics and their configurations. Like Read, it also
// returns an error if some records were damaged.
func (c *TopicConfigs) Image(log *partition.Log) (*Image, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.refresh(log)
	image := NewImage()
	for id, t := range c.reader.image.Topics {
		image.Topics[id] = new(*t)
		image.Configs[t.Name] = maps.Clone(c.reader.image.Configs[t.Name])
	}
	return image, cmp.Or(err, c.reader.skipped)
}

func (c *TopicConfigs) refresh(log *partition.Log) error {
	if shortened := log.TimesShortened(); c.reader == nil || c.reader.log != log || shortened != c.shortened {
		c.reader, c.shortened = newReader(log), shortened
	}
	return c.reader.refresh()
}

// reader applies the records of a metadata log to an image.
type reader struct {
	log   *partition.Log
	next  int64 // the offset of the next record to read
	image *Image
	// skipped is the first reason why the image lacks records.
	skipped error
}

func newReader(log *partition.Log) *reader { return &reader{log: log, image: NewImage()} }

// refresh reads new records. The newest snapshot has those that were deleted from the log.
func (c *reader) refresh() error {
	if start := c.log.LogStartOffset(); start > c.next {
		if err := c.readSnapshot(); err != nil {
			return err
		}
		c.next = start
	}
	records := partition.Cursor{Log: c.log, Offset: c.next, End: c.log.EndOffset(), Damaged: c.skip}
	defer records.Close()
	for records.Next(c.apply) {
	}
	c.next = records.Offset
	return records.Err
}

// apply updates the image with a record.
func (c *reader) apply(r *batch.Record) {
	record, err := coordinator.ParseMetadata(r.Value)
	if err != nil {
		c.skip(fmt.Errorf("offset %d of %s: %w", r.Offset, c.log.Name(), err))
	}
	c.image.Apply(record)
}

// skip notes that the image lacks records.
func (c *reader) skip(reason error) { c.skipped = cmp.Or(c.skipped, reason) }

// readSnapshot replaces the image by that in the newest snapshot in the directory of the log.
// Without a readable snapshot, it keeps it.
func (c *reader) readSnapshot() error {
	name, end, err := newestSnapshot(c.log)
	if err != nil {
		return err
	}
	if name == "" {
		c.skip(errNoSnapshot(c.log))
		return nil
	}
	if end >= 0 && (end < c.log.LogStartOffset() || end > c.log.EndOffset()) {
		c.skip(fmt.Errorf("the newest snapshot of %s ends at offset %d, but the log has the offsets from %d to %d",
			c.log.Name(), end, c.log.LogStartOffset(), c.log.EndOffset()))
	}
	before := c.image
	c.image = NewImage()
	if err = applySnapshot(c.log, name, c.apply); err != nil {
		c.image = before
	}
	return err
}

func errNoSnapshot(log *partition.Log) error {
	return fmt.Errorf("%s has no snapshot of the records below offset %d", log.Name(), log.LogStartOffset())
}

// newestSnapshot returns the name of the newest snapshot of a log, or "". end is the offset after its records, or −1 if unknown.
func newestSnapshot(log *partition.Log) (name string, end int64, _ error) {
	infos, err := log.Env.Disk.List(log.Env.Dir)
	if err != nil {
		return "", -1, err
	}
	for _, info := range infos { // sorted by name, which begins with the offset
		if strings.HasSuffix(info.Name, layout.SuffixSnapshot) {
			name = info.Name
		}
	}
	digits, _, _ := strings.Cut(name, "-")
	if end, err := strconv.ParseInt(digits, 10, 64); err == nil {
		return name, end, nil
	}
	return name, -1, nil
}

// applySnapshot calls a function for each record of a snapshot.
func applySnapshot(log *partition.Log, name string, apply func(*batch.Record)) error {
	f, err := log.Env.Disk.Open(log.Path(name))
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = applyBatches(batch.NewScanner(f, 0, info.Size), log.Shared.Segments.Budget, apply)
	}
	return errors.Join(err, f.Close())
}

func applyBatches(sc *batch.Scanner, budget *batch.Budget, apply func(*batch.Record)) error {
	dec, recs := batch.Decoder{Budget: budget}, batch.Records{}
	defer dec.Trim(0)
	for sc.Next() {
		b, err := sc.Batch()
		if err == nil {
			err = dec.Decode(b, &recs)
		}
		if err != nil {
			return err
		}
		var r batch.Record
		for !recs.Header.Attributes.Control() && recs.Next(&r) {
			apply(&r)
		}
	}
	return sc.Err()
}
