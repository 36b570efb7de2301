// Package naming has the names that Kafka's protocol and its log directories share.
package naming

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// TopicPartition identifies a partition by its topic and number.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns the name of the partition's directory, such as orders-0.
func (tp TopicPartition) String() string {
	return tp.Topic + "-" + strconv.Itoa(int(tp.Partition))
}

// CanExist reports whether a log directory can have the partition: the name of its topic is valid, its number isn't
// negative, and both fit into the name of a directory. Committed offsets can name any other partition, too.
func (tp TopicPartition) CanExist() bool {
	const longestFileName = 255
	isTopic := !IsReserved(tp.Topic) && HasLegalCharacters(tp.Topic) && len(tp.Topic) <= MaxTopicLength
	return isTopic && tp.Partition >= 0 && len(tp.String()) <= longestFileName
}

// MaxTopicLength is the maximum length of a topic's name (Topic.MAX_NAME_LENGTH). With a dash and
// a partition number it still fits in a file name.
const MaxTopicLength = 249

// IsReserved reports whether a name is one that no directory can have.
func IsReserved(name string) bool { return name == "" || name == "." || name == ".." }

// HasLegalCharacters reports whether a name has only the characters that a topic may have.
func HasLegalCharacters(name string) bool {
	for i := range len(name) {
		c := name[i]
		ok := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
		if !ok {
			return false
		}
	}
	return true
}

// The topics of Kafka's coordinators.
const (
	// GroupsTopic has the offsets that consumer groups committed.
	GroupsTopic = "__consumer_offsets"
	// TransactionsTopic has the state of transactions.
	TransactionsTopic = "__transaction_state"
	// SharesTopic has the state of share groups.
	SharesTopic = "__share_group_state"
)

// IsRepartitionTopic reports whether a topic is one whose records Kafka Streams deletes as soon as it has read them.
func IsRepartitionTopic(topic string) bool { return strings.HasSuffix(topic, "-repartition") }

// ParseUUID is the reverse of FormatUUID. It returns zeros for another text.
func ParseUUID(s string) (id [16]byte) {
	if b, err := base64.RawURLEncoding.DecodeString(s); err == nil && len(b) == len(id) {
		copy(id[:], b)
	}
	return id
}

// FormatUUID returns a UUID in Kafka's text form.
func FormatUUID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
