package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// broker changes a log directory as a busy broker does.
type broker struct {
	dir  string
	busy []*os.File // the logs of the partitions that get records
	// ends has the end offsets of all partitions.
	ends map[naming.TopicPartition]int64
}

// newBroker creates a log directory. Each partition has a record.
func newBroker(dir string, partitions int) (*broker, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	b := &broker{dir: dir, ends: map[naming.TopicPartition]int64{}}
	files := map[string][]byte{
		layout.MetaPropertiesFile: []byte("version=1\ncluster.id=bench\nnode.id=1\n"),
	}
	log := newBatch(0)
	for i := range partitions {
		tp := naming.TopicPartition{Topic: fmt.Sprintf("topic%d", i)}
		if i == 0 {
			tp.Topic = "quiet"
		}
		b.ends[tp] = 1
		if err := os.Mkdir(filepath.Join(dir, tp.String()), 0o755); err != nil {
			return nil, err
		}
		files[filepath.Join(tp.String(), layout.PartitionMetadataFile)] = []byte("version: 0\ntopic_id: " + layout.NewUUID())
		files[filepath.Join(tp.String(), layout.SegmentFile(0, layout.SuffixLog))] = log
		files[filepath.Join(tp.String(), layout.SegmentFile(0, layout.SuffixOffset))] = nil
		files[filepath.Join(tp.String(), layout.SegmentFile(0, layout.SuffixTime))] = nil
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return nil, err
		}
	}
	return b, b.openBusy(partitions)
}

// openBusy opens the logs of a few partitions, to append to them.
func (b *broker) openBusy(partitions int) error {
	for i := 1; i < min(partitions, 10); i++ {
		name := filepath.Join(b.dir, fmt.Sprintf("topic%d-0", i), layout.SegmentFile(0, layout.SuffixLog))
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		b.busy = append(b.busy, f)
	}
	return nil
}

// run changes the directory until the context is canceled.
func (b *broker) run(ctx context.Context) error {
	appends := time.NewTicker(100 * time.Millisecond)
	// A broker writes the high watermarks every 5 seconds (replica.high.watermark.checkpoint.interval.ms), and
	// the others every minute. Here they come sooner, because a measurement is short.
	marks, others := time.NewTicker(5*time.Second), time.NewTicker(20*time.Second)
	for {
		var err error
		select {
		case <-ctx.Done():
			return b.close()
		case <-appends.C:
			err = b.appendAll()
		case <-marks.C:
			err = b.replace("replication-offset-checkpoint")
		case <-others.C:
			err = errors.Join(b.replace(layout.RecoveryPointFile), b.replace(layout.LogStartFile), b.replace(layout.CleanerFile))
		}
		if err != nil {
			return errors.Join(err, b.close())
		}
	}
}

func (b *broker) close() error {
	var err error
	for _, f := range b.busy {
		err = errors.Join(err, f.Close())
	}
	return err
}

func (b *broker) replace(name string) error {
	return layout.ReplaceFile(disk.OS{}, filepath.Join(b.dir, name), layout.AppendOffsets(nil, b.ends))
}

// appendAll appends a record to each busy partition.
func (b *broker) appendAll() error {
	for i, f := range b.busy {
		tp := naming.TopicPartition{Topic: fmt.Sprintf("topic%d", i+1)}
		if _, err := f.Write(newBatch(b.ends[tp])); err != nil {
			return err
		}
		b.ends[tp]++
	}
	return nil
}

// newBatch returns a batch with a record.
func newBatch(offset int64) []byte {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	b.AppendLines(time.Now().UnixMilli(), []byte("a record\n"), math.MaxInt)
	log, err := b.Finish()
	if err != nil {
		panic(err) // a bug: the record isn't compressed
	}
	batch.SetPartitionLeaderEpoch(log, 0)
	batch.SetBaseOffset(log, offset)
	return log
}
