package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// A Watcher finds out where the logs of some topics end. It is not safe for concurrent use.
type Watcher interface {
	// Logs returns the logs as they are now, sorted by topic and number. The first call for a source may show them as
	// they were when it was opened. The logs of an earlier call must no longer be read. A cluster gets a fixed number
	// of requests for each leader, however many logs it has.
	Logs(ctx context.Context) ([]State, error)
}

// State is the state of a log at one moment.
type State struct {
	Reader
	naming.TopicPartition
	// TopicID changes if the topic is deleted and created again.
	TopicID string
	// End is the end of what can be read. Err is the reason if there may be records after it that can't.
	End int64
	Err error
	// LogEnd is above End if records wait for an open transaction.
	LogEnd int64
	// Truncation is the last truncation of the log, or nil if the source doesn't tell them.
	Truncation *partition.Truncation
}

// A Reader reads a log. It is comparable, and safe for concurrent use.
type Reader interface {
	// LogStartOffset returns the first offset.
	LogStartOffset(ctx context.Context) (int64, error)
	// OffsetForTime is like that of a Log, but may name an earlier record that Read leaves out, or one at or after State.End.
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	// Read returns the first part of the selected records, with about size bytes. They must end at State.End or before.
	// It leaves as much work as it can to Part.Batches, which can run beside the next call.
	Read(ctx context.Context, only view.Selection, size int) (Part, error)
	// ReadAhead says that the next calls of Read will want size bytes, from where the last one has ended. A cluster may fetch
	// them together, and keep them until the context ends. ReadAhead doesn't wait, and holds only up to the next Read.
	ReadAhead(ctx context.Context, size int)
	// OpenTransactions tells what open transactions have kept from a reader of a State, from an offset on. Call it after reading:
	// a log may find a transaction only when a reader meets it, and then ends there. It returns an error if one that was left
	// out is committed now.
	OpenTransactions(ctx context.Context, of State, from int64) (OpenTransactions, error)
}

// OpenTransactions is what readers of committed records don't get because of open transactions.
type OpenTransactions struct {
	// Waiting offsets come after the offset End. Since is the timestamp there in milliseconds since 1970, or nil.
	End, Waiting int64
	Since        *int64
	// LeftOut is how many records count as aborted, because nobody writes to the log.
	LeftOut int64
}

// SinceText returns " since" and the time, or "" if that is unknown.
func (o OpenTransactions) SinceText() string {
	if o.Since == nil {
		return ""
	}
	return " since " + time.UnixMilli(*o.Since).UTC().Format(time.RFC3339)
}

// OneBatch is a size for Reader.Read, if the first batch is enough and many logs are read at the same time.
const OneBatch = cluster.OneBatch

// A Part is a piece of a log. It may also have records that weren't selected.
type Part struct {
	// Next is the offset at which the next part begins. If it isn't above the offset that was asked for, the log ends there.
	Next int64
	// LogStart is the log start offset, as far as the source knows it.
	LogStart int64
	// Bytes is about how large the batches are in the log.
	Bytes int64
	// Batches decodes the batches with d. It yields an error for each one that it can't decode, and the loop can continue.
	// It may be used only once, and the records are valid only within the loop. It ends with partition.ErrEndFell at an
	// open transaction below State.End. Then the records of later parts wait, too.
	Batches func(d *batch.Decoding) iter.Seq2[*batch.Records, error]
	// HasGap reports, after the loop over Batches, whether the cleaner has removed records from the part's first offset on. Markers
	// and aborted records leave no such gap, but damage may.
	HasGap func() bool
}

// AwaitLogs returns the logs of a Watcher when all are available, or after a timeout.
func AwaitLogs(ctx context.Context, w Watcher, timeout time.Duration) ([]State, error) {
	const pause = 250 * time.Millisecond
	unavailable := func(s State) bool { return errors.Is(s.Err, layout.ErrUnavailable) }
	for begun := time.Now(); ; {
		logs, err := w.Logs(ctx)
		if err != nil || !slices.ContainsFunc(logs, unavailable) || time.Since(begun) >= timeout {
			return logs, err
		}
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// Topics selects topics by names and by patterns of path.Match. Like a consumer's subscription, a pattern leaves out
// Kafka's internal topics, unless it begins with an underscore as they do.
type Topics []string

// Validate returns an error for a malformed pattern.
func (t Topics) Validate() error {
	for _, pattern := range t {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%q is neither a topic nor a pattern such as 'orders-*'", pattern)
		}
	}
	return nil
}

// Has reports whether a topic is selected.
func (t Topics) Has(topic string) bool {
	return slices.ContainsFunc(t, func(pattern string) bool {
		ok, _ := path.Match(pattern, topic) // validated
		return ok && (pattern[0] == '_' || !strings.HasPrefix(topic, "__"))
	})
}

// IsPattern reports whether an element of Topics can stand for several topics.
func IsPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// SortedPartitions returns the keys of a map, sorted by topic and number.
func SortedPartitions[V any](m map[naming.TopicPartition]V) []naming.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), func(a, b naming.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}
