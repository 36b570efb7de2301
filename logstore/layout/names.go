package layout

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/kafka/naming"
)

// ParseTopicPartition parses the name of a partition's directory, as returned by String. It
// returns ErrInvalidTopic or ErrNameTooLong for any other name.
func ParseTopicPartition(name string) (naming.TopicPartition, error) {
	dash := strings.LastIndexByte(name, '-')
	if dash < 1 {
		return naming.TopicPartition{}, fmt.Errorf("%q is not <topic>-<partition>: %w", name, ErrInvalidTopic)
	}
	number, err := strconv.ParseInt(name[dash+1:], 10, 32)
	tp := naming.TopicPartition{Topic: name[:dash], Partition: int32(number)}
	if err != nil || number < 0 || tp.String() != name {
		return naming.TopicPartition{}, fmt.Errorf("%q does not end in a partition number: %w", name, ErrInvalidTopic)
	}
	return tp, ValidateTopic(tp.Topic)
}

// ValidateTopic returns ErrInvalidTopic or ErrNameTooLong if Kafka doesn't allow a topic with the
// name (Topic.validate). A name has 1 to 249 of the characters a–z, A–Z, 0–9, dot, underscore
// and dash, and is neither "." nor "..".
func ValidateTopic(name string) error {
	if naming.IsReserved(name) {
		return fmt.Errorf("%q: %w", name, ErrInvalidTopic)
	}
	if !naming.HasLegalCharacters(name) {
		return fmt.Errorf("%q holds a character other than letters, digits, '.', '_' and '-': %w", name, ErrInvalidTopic)
	}
	if len(name) > naming.MaxTopicLength {
		return fmt.Errorf("%q: %w", name, ErrNameTooLong)
	}
	return nil
}

// ValidateNewTopic is like ValidateTopic, but also refuses a name that only Kafka itself may use.
func ValidateNewTopic(name string) error {
	if name == MetadataTopic {
		return fmt.Errorf("%s: %w: Kafka reserves it for the cluster's metadata log: choose another name", name, ErrInvalidTopic)
	}
	return ValidateTopic(name)
}

// CollisionKey returns a text that is the same for topics whose names differ only in dots and underscores. Kafka
// refuses to create such a topic, because its metrics have the same name (Topic.unifyCollisionChars).
func CollisionKey(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

// Suffixes of a segment's files.
const (
	SuffixLog       = ".log"
	SuffixOffset    = ".index"
	SuffixTime      = ".timeindex"
	SuffixTxn       = ".txnindex"
	SuffixProducers = ".snapshot"
	SuffixText      = ".valuestext"
)

// Suffixes of a segment's indexes. These files are useless without the log.
var (
	// KafkaIndexes has those that Kafka has, too.
	KafkaIndexes = []string{SuffixOffset, SuffixTime, SuffixTxn}
	// TextIndexes has those of the indexes of the segment's text, in the order of format.Format.
	TextIndexes = []string{SuffixText, ".jsonltext", ".tsvtext", ".decodedtext", ".rowstext"}
	// Indexes has all.
	Indexes = slices.Concat(KafkaIndexes, TextIndexes)
)

// SegmentFile returns the name of a segment's file: the base offset with 20 digits, and the suffix.
func SegmentFile(base int64, suffix string) string {
	return fmt.Sprintf("%020d%s", base, suffix)
}

// Names of files of the metadata log. SuffixSnapshot is the suffix of its snapshots.
const (
	QuorumStateFile = "quorum-state"
	BootstrapFile   = "bootstrap.checkpoint"
	SuffixSnapshot  = ".checkpoint"
)

// IsQuorumSnapshot reports whether a file is a snapshot of the metadata log by its name: an end
// offset with 20 digits, a dash, and an epoch with 10 (org.apache.kafka.snapshot.Snapshots).
func IsQuorumSnapshot(name string) bool {
	const offset, epoch = 20, 10
	rest, ok := strings.CutSuffix(name, SuffixSnapshot)
	if !ok || len(rest) != offset+1+epoch || rest[offset] != '-' {
		return false
	}
	_, err1 := strconv.ParseInt(rest[:offset], 10, 64)
	_, err2 := strconv.ParseInt(rest[offset+1:], 10, 64)
	return err1 == nil && err2 == nil
}

// ParseSegmentFile splits the name of a segment's file into base offset and suffix. ok is false
// for any other name.
func ParseSegmentFile(name string) (base int64, suffix string, ok bool) {
	const digits = 20
	if len(name) <= digits || name[digits] != '.' {
		return 0, "", false
	}
	base, err := strconv.ParseInt(name[:digits], 10, 64)
	if err != nil || base < 0 {
		return 0, "", false
	}
	return base, name[digits:], true
}

// MetadataTopic is the cluster's metadata log. Package naming has the other topics in which brokers keep their state.
const MetadataTopic = "__cluster_metadata"
