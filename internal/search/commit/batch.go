package commit

import (
	"context"
	"fmt"
	"os"

	"klogfs/internal/base/system"
	"klogfs/internal/search"
	"klogfs/internal/source"
)

// A Batch is the records for one run of a command.
type Batch struct {
	search.Batch
	// Name is the same whenever a batch is repeated, and differs from that of each other batch. It can be the name of a file.
	Name string
	// Text has the lines. It is at its start.
	Text *os.File
	// file has the same lines, and can be written.
	file *os.File
}

// batchText collects the lines of the next batch.
type batchText struct {
	file *os.File
	size int64
	// spare may have the file of an earlier batch. Overwriting its memory is much faster than getting new memory.
	spare chan *os.File
}

// Write implements io.Writer.
func (t *batchText) Write(lines []byte) (n int, err error) {
	if t.file == nil {
		if t.file, err = t.nextFile(); err != nil {
			return 0, fmt.Errorf("create the file for a batch: %w", err)
		}
	}
	n, err = t.file.WriteAt(lines, t.size)
	t.size += int64(n)
	return n, err
}

func (t *batchText) nextFile() (*os.File, error) {
	select {
	case file := <-t.spare:
		return file, nil
	default:
		return system.CreateInMemory("klogfs-batch")
	}
}

// take returns the file with the lines so far, which the caller must close or give back.
func (t *batchText) take() (*os.File, error) {
	if _, err := t.Write(nil); err != nil { // a format may print nothing for a record
		return nil, err
	}
	file := t.file
	err := file.Truncate(t.size)
	t.file = nil
	t.size = 0
	return file, err
}

// giveBack keeps a file for a later batch, unless a process that the command has left may still read it.
func (t *batchText) giveBack(file *os.File) {
	if len(t.spare) == cap(t.spare) || system.IsLent(file) {
		discard(file)
		return
	}
	t.spare <- file
}

// discard closes a file that may be nil.
func discard(text *os.File) {
	if text != nil {
		_ = text.Close() // nobody needs its content
	}
}

// batchNames names batches.
type batchNames struct {
	topics source.TopicAdmin
	// prefixes has the beginning of the names for each topic. A run ends if its topic is created again.
	prefixes map[string]string
}

// of returns the name of a batch that begins at a committed offset. The topic's ID tells it from the batches of an earlier topic
// with that name.
func (n *batchNames) of(ctx context.Context, b search.Batch, committed int64) (string, error) {
	if n.prefixes[b.Topic] == "" {
		topic, err := n.topics.Topic(ctx, b.Topic)
		if err != nil {
			return "", fmt.Errorf("look up the ID of topic %q: %w", b.Topic, err)
		}
		prefix := b.Topic
		if topic.ID != "" { // brokers before Kafka 2.8 have none
			prefix = fmt.Sprintf("%.160s-%s", b.Topic, topic.ID) // the name of a file has at most 255 bytes
		}
		n.prefixes[b.Topic] = prefix
	}
	return fmt.Sprintf("%s-%d-%020d", n.prefixes[b.Topic], b.Partition, committed), nil
}
