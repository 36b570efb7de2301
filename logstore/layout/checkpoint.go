package layout

import (
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"

	"klogfs/internal/kafka/naming"
)

// Names of files that record the state of logs. They are in the log directory itself, except
// EpochFile, which is in each partition's directory.
const (
	RecoveryPointFile = "recovery-point-offset-checkpoint"
	LogStartFile      = "log-start-offset-checkpoint"
	HighWatermarkFile = "replication-offset-checkpoint"
	CleanerFile       = "cleaner-offset-checkpoint"
	EpochFile         = "leader-epoch-checkpoint"
	CleanShutdownFile = ".kafka_cleanshutdown"
)

// CleanShutdown is the content of CleanShutdownFile, without the epoch of a broker.
const CleanShutdown = `{"version":0,"brokerEpoch":-1}`

// errCheckpoint is returned for a checkpoint file that isn't in Kafka's format: a line "0", a line
// with the number of entries, and a line for each entry
// (org.apache.kafka.server.common.CheckpointFile).
var errCheckpoint = errors.New("malformed checkpoint")

// parseCheckpoint returns the fields of each entry of a checkpoint file. An empty file has no
// entries: Kafka creates the file empty.
func parseCheckpoint(file []byte, fields int) ([][]string, error) {
	if len(file) == 0 {
		return nil, nil
	}
	text := strings.TrimSuffix(string(file), "\n")
	version, text, ok := strings.Cut(text, "\n")
	if !ok || strings.TrimSuffix(version, "\r") != "0" {
		return nil, fmt.Errorf("version is not 0: %w", errCheckpoint)
	}
	lines := strings.Count(text, "\n")
	announced, text, _ := strings.Cut(text, "\n")
	if count, err := strconv.Atoi(strings.TrimSuffix(announced, "\r")); err != nil || count != lines {
		return nil, fmt.Errorf("%d entries do not match the count %.40q: %w", lines, announced, errCheckpoint)
	}
	var entries [][]string
	for i := range lines {
		const longest = 1000 // a topic's name and two numbers
		var line string
		if line, text, _ = strings.Cut(text, "\n"); len(line) > longest {
			return nil, fmt.Errorf("entry %d has %d bytes: %w", i, len(line), errCheckpoint)
		}
		entry := strings.Fields(line)
		if len(entry) != fields {
			return nil, fmt.Errorf("entry %d has %d fields, not %d: %w", i, len(entry), fields, errCheckpoint)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// appendCheckpoint appends a checkpoint file with the entries to dst.
func appendCheckpoint(dst []byte, entries []string) []byte {
	dst = fmt.Appendf(dst, "0\n%d\n", len(entries))
	for _, e := range entries {
		dst = append(append(dst, e...), '\n')
	}
	return dst
}

// ParseOffsets decodes a checkpoint file that has an offset for each topic-partition.
func ParseOffsets(file []byte) (map[naming.TopicPartition]int64, error) {
	entries, err := parseCheckpoint(file, 3)
	if err != nil {
		return nil, err
	}
	offsets := make(map[naming.TopicPartition]int64, len(entries))
	for _, e := range entries {
		partition, err1 := strconv.ParseInt(e[1], 10, 32)
		offset, err2 := strconv.ParseInt(e[2], 10, 64)
		if err := errors.Join(err1, err2); err != nil {
			return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
		}
		offsets[naming.TopicPartition{Topic: e[0], Partition: int32(partition)}] = offset
	}
	return offsets, nil
}

// AppendOffsets appends a checkpoint file with an offset for each topic-partition to dst. The
// entries are sorted as text.
func AppendOffsets(dst []byte, offsets map[naming.TopicPartition]int64) []byte {
	entries := make([]string, 0, len(offsets))
	for tp, offset := range offsets {
		entries = append(entries, fmt.Sprintf("%s %d %d", tp.Topic, tp.Partition, offset))
	}
	sort.Strings(entries)
	return appendCheckpoint(dst, entries)
}

// Epoch is a leader epoch and the offset at which it began.
type Epoch struct {
	Epoch       int32
	StartOffset int64
}

// ParseEpochs decodes a leader epoch checkpoint. Epochs and offsets must increase.
func ParseEpochs(file []byte) ([]Epoch, error) {
	entries, err := parseCheckpoint(file, 2)
	if err != nil {
		return nil, err
	}
	epochs := make([]Epoch, 0, len(entries))
	for _, e := range entries {
		epoch, err1 := strconv.ParseInt(e[0], 10, 32)
		offset, err2 := strconv.ParseInt(e[1], 10, 64)
		if err := errors.Join(err1, err2); err != nil {
			return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
		}
		if n := len(epochs); n > 0 && (epochs[n-1].Epoch >= int32(epoch) || epochs[n-1].StartOffset >= offset) {
			return nil, fmt.Errorf("epochs do not rise: %w", errCheckpoint)
		}
		epochs = append(epochs, Epoch{int32(epoch), offset})
	}
	return epochs, nil
}

// AppendEpochs appends a leader epoch checkpoint to dst.
func AppendEpochs(dst []byte, epochs []Epoch) []byte {
	entries := make([]string, 0, len(epochs))
	for _, e := range epochs {
		entries = append(entries, fmt.Sprintf("%d %d", e.Epoch, e.StartOffset))
	}
	return appendCheckpoint(dst, entries)
}
