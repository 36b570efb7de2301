package restore_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source/status"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

const (
	paySchema   = `{"type":"record","name":"Pay","fields":[{"name":"cents","type":"long"}]}`
	stockSchema = `{"type":"record","name":"Stock","fields":[{"name":"count","type":"long"}]}`
	noopKey     = `{"keytype":"NOOP","magic":0}`
)

// registration is version 1 of a subject. Without a text, it is a tombstone.
type registration struct {
	subject string
	id      int
	text    string
}

var (
	payAs1   = registration{"pay-value", 1, paySchema}
	payAs2   = registration{"pay-value", 2, paySchema}
	stockAs1 = registration{"stock-value", 1, stockSchema}
)

// record returns the key and the value. moreKey has further fields.
func (r registration) record(moreKey string) (key, value []byte) {
	key = fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1%s}`, r.subject, moreKey)
	if r.text == "" {
		return key, nil
	}
	return key, fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,"guid":"00000000-0000-0000-0000-%012d","schema":%q}`, r.subject, r.id, r.id, r.text)
}

func appendRecord(t *testing.T, p *logstore.Partition, timestamp int64, key, value []byte, headers ...batch.RecordHeader) {
	t.Helper()
	_, err := p.AppendBatch(testbatch.New(t, batch.BuilderOptions{Codec: batch.CodecSnappy}, func(b *batch.Builder) { b.Append(timestamp, key, value, headers) }))
	if err != nil {
		t.Fatal(err)
	}
}

// register creates the topic of a registry. Its records have the timestamps 1, 2 and so on.
func register(t *testing.T, store *logstore.Store, topic string, all ...registration) *logstore.Partition {
	t.Helper()
	p := teststore.NewTopic(t, store, topic, map[string]string{"cleanup.policy": "compact"})
	for i, r := range all {
		key, value := r.record("")
		appendRecord(t, p, int64(i+1), key, value)
	}
	return p
}

// framed returns a number after an ID.
func framed(id uint32) []byte { return append(binary.BigEndian.AppendUint32([]byte{0}, id), 2) }

// payments returns a store whose topic pay has one value with the ID 1, at the time 100.
func payments(t *testing.T, all ...registration) *source {
	s := newSource(t, "pay-0")
	if all != nil {
		register(t, s.Store, "_schemas", all...)
	}
	appendRecord(t, s.part("pay-0"), 100, nil, framed(1))
	return s
}

func serverWith(t *testing.T, all ...registration) *server {
	s := newServer(t)
	if all != nil {
		register(t, s.store, "_schemas", all...)
	}
	return s
}

func onlyPay() (a attempt) {
	a.Topics = status.Selection{Include: []string{"pay"}}
	return a
}

// warnsOnly checks the warnings. Besides that about the single broker, there must be one for each part.
func (o outcome) warnsOnly(parts ...string) {
	o.t.Helper()
	o.says(parts...)
	if strings.Count(o.messages, "\n")-strings.Count(o.messages, "the replication factor is only") != len(parts) {
		o.t.Errorf("want %d warnings:\n%s", len(parts), o.messages)
	}
}
