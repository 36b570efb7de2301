package interop

import (
	"bytes"
	bin "encoding/binary"
	"encoding/hex"
	"os"
	"regexp"
	"testing"

	"klogfs/batch"
	"klogfs/internal/dump"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/kafkatest"
)

// TestDumpInternalTopics compares dumps of the internal topics. They have records of each type
// and version, truncated records, and groups with members.
func TestDumpInternalTopics(t *testing.T) {
	k := kafkatest.Require(t)
	t.Setenv("LC_ALL", "C.UTF-8")
	keys, values := map[string][][]byte{}, map[string][][]byte{}
	add := func(topic string, key, value []byte) {
		keys[topic], values[topic] = append(keys[topic], key), append(values[topic], value)
	}
	for line := range bytes.Lines(readFile(t, "../../kafka/coordinator/testdata/golden.tsv")) {
		f := bytes.Split(bytes.TrimSuffix(line, []byte("\n")), []byte("\t"))
		key, value := unhex(t, f[1]), unhex(t, f[4])
		topic := string(f[0])
		add(topic, key, value)
		add(topic, key, value[:len(value)-1])
		add(topic, key, value[:1])
		add(topic, key, nil)
		add(topic, key[:len(key)-1], value)
	}
	for version := range uint16(4) {
		subscription, assignment := memberBytes(version)
		add("offsets", groupKey, groupValue("consumer", subscription, assignment))
		add("offsets", groupKey, groupValue("connect", subscription, assignment))
		add("offsets", groupKey, groupValue("consumer", subscription[:7], assignment[:1]))
	}
	add("offsets", []byte{0, 99, 0}, []byte{0, 0})
	add("offsets", []byte{0}, []byte{0, 0})
	for state := range byte(10) {
		add("transactions", []byte("\x00\x00\x00\x01a"), transactionValue(state))
	}
	offsets := &dump.Messages{Known: coordinator.OffsetsType, Key: coordinator.OffsetsKey, Value: coordinator.OffsetsValue}
	transactions := &dump.Messages{Known: coordinator.TransactionType, Key: coordinator.TransactionKey, Value: coordinator.TransactionValue}
	t.Chdir(t.TempDir())
	for topic, messages := range map[string]*dump.Messages{"offsets": offsets, "transactions": transactions} {
		flag := map[string]string{"offsets": "--offsets-decoder", "transactions": "--transaction-log-decoder"}[topic]
		name := writeSegment(t, keys[topic], values[topic])
		want, got := runBothTools(t, k, dump.Options{PrintDataLog: true, Messages: messages}, []string{name}, flag)
		checkEqual(t, flag, decodeError.ReplaceAll(got, nil), decodeError.ReplaceAll(want, nil))
	}
}

// decodeError matches the reason why a record can't be decoded. Kafka's tool prints the error
// message of a library there, so the test ignores it.
var decodeError = regexp.MustCompile(`(?m)(due to: .*|skipping\. [^C].*)$`)

func unhex(t *testing.T, s []byte) []byte {
	t.Helper()
	b, err := hex.DecodeString(string(s))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// writeSegment writes a segment with one batch to the current directory, and returns its name.
func writeSegment(t *testing.T, keys, values [][]byte) string {
	t.Helper()
	const name = "00000000000000000000.log"
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	for i := range keys {
		b.Append(1_750_000_000_000, keys[i], values[i], nil)
	}
	out, err := b.Finish()
	if err == nil {
		err = os.WriteFile(name, out, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return name
}

var be = bin.BigEndian

var groupKey = []byte("\x00\x02\x00\x01g")

func appendText(b []byte, s string) []byte {
	return append(be.AppendUint16(b, uint16(len(s))), s...)
}

func appendBytes(b, s []byte) []byte {
	return append(be.AppendUint32(b, uint32(len(s))), s...)
}

// appendPartitions appends a list with partitions 0 and 7 of a topic.
func appendPartitions(b []byte, topic string) []byte {
	b = appendText(be.AppendUint32(b, 1), topic)
	return append(b, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 7)
}

// memberBytes returns the subscription and the assignment of a consumer, encoded in a version of
// the consumer protocol.
func memberBytes(version uint16) (subscription, assignment []byte) {
	b := appendText(be.AppendUint32(be.AppendUint16(nil, version), 1), `orders "x"`)
	b = appendBytes(b, []byte{1, 2, 0xff})
	if version >= 1 {
		b = appendPartitions(b, "orders")
	}
	if version >= 2 {
		b = be.AppendUint32(b, 5)
	}
	if version >= 3 {
		b = appendText(b, "rack")
	}
	assignment = appendPartitions(be.AppendUint16(nil, version), "orders")
	return b, be.AppendUint32(assignment, 1<<32-1)
}

// groupValue returns the metadata of a group with one member, encoded in version 3.
func groupValue(protocolType string, subscription, assignment []byte) []byte {
	b := appendText([]byte{0, 3}, protocolType)
	b = appendText(be.AppendUint32(b, 4), "range")
	b = be.AppendUint64(appendText(b, `"subscription":"`), 1_750_000_000_000)
	b = appendText(be.AppendUint32(b, 1), `"assignment":"`)
	b = appendText(append(b, 0xff, 0xff), "client")
	b = appendText(b, "/127.0.0.1")
	b = be.AppendUint32(be.AppendUint32(b, 300_000), 45_000)
	return appendBytes(appendBytes(b, subscription), assignment)
}

// transactionValue returns the metadata of a transaction in the given state, encoded in version
// 0.
func transactionValue(state byte) []byte {
	b := be.AppendUint64([]byte{0, 0}, 8)
	b = append(be.AppendUint32(append(b, 0, 1), 60_000), state)
	b = appendPartitions(b, "orders")
	return be.AppendUint64(be.AppendUint64(b, 5), 6)
}
