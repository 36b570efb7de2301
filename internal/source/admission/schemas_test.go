package admission

import (
	"errors"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// JSON is refused if the topic has a subject, and most of its newest values have IDs.
func TestPlainValues(t *testing.T) {
	encoded := recent.Record{ValueID: schema.ID{Number: 7}}
	subjects := []string{"t-value"}
	for name, test := range map[string]struct {
		topic *fakeTopic
		said  string
	}{
		"encoded":       {&fakeTopic{records: []recent.Record{encoded}, subjects: subjects}, "the newest values of t have the ID 7"},
		"one mistake":   {&fakeTopic{records: []recent.Record{encoded, {}, {IsTombstone: true}}, subjects: subjects}, "error: the value has no"},
		"mostly plain":  {&fakeTopic{records: []recent.Record{encoded, {}, {}}, subjects: subjects}, ""},
		"empty":         {&fakeTopic{subjects: subjects}, ""},
		"no subject":    {&fakeTopic{records: []recent.Record{encoded}}, ""},
		"registry down": {&fakeTopic{records: []recent.Record{encoded}, subjectErr: errors.New("down")}, "look up the subject t-value: down"},
		"plain, down":   {&fakeTopic{records: []recent.Record{{}}, subjectErr: errors.New("down")}, ""},
		"slow":          {&fakeTopic{err: source.ErrTimeout, subjects: subjects}, "timed out"},
		"slow, plain":   {&fakeTopic{err: source.ErrTimeout}, ""},
	} {
		_, err := test.topic.router().Route(&format.ProducerRecord{Value: []byte(`{"a":1}`)}, format.Origin{}, 1, 0)
		test.topic.checkSaid(t, name, err, test.said)
		_, err = test.topic.router().Inspect(new(format.Syntax), 1, slices.All([][]byte{nil, []byte("text"), []byte(`{"a":1}`)}))
		test.topic.checkSaid(t, name+", as a plain line", err, test.said)
	}
}

func TestIsJSON(t *testing.T) {
	for value, want := range map[string]bool{
		`{"a":1}`: true, "\ufeff {\n \"a\"": true, "{}": true, "{": true, `[{"a":1}]`: true, "[1,2]": true, "[]": true, `"a"`: true,
		"": false, "text": false, "[info] started": false, "\x00\x00\x00\x00\x07{}": false, "42": false, `"a" b`: false,
	} {
		if got := isJSON([]byte(value)); got != want {
			t.Errorf("%q: got %v", value, got)
		}
	}
}

// A key must be encoded like the topic's keys, or it is another key.
func TestPlainKeys(t *testing.T) {
	const encoded, otherID = "\x00\x00\x00\x00\x07\x0aAnnie", "\x00\x00\x00\x00\x08\x0aAnnie"
	records := []recent.Record{{Key: []byte(encoded)}, {Key: []byte("mistake")}}
	for _, test := range []struct{ key, value, subject, said string }{
		{encoded, "v", "t-key", ""},
		{encoded, "", "t-key", ""},
		{otherID, "v", "t-key", ""},
		{otherID, "", "t-key", "--key-schema 7"},
		{"Annie", "v", "t-key", "error: the key has no schema ID"},
		{"Annie", "v", "", ""},
		{"Annie", "", "", "this key has none"},
		{"\x00\x00\x00\x00\x00\x00\x00\x01", "", "t-key", ""},
	} {
		topic := &fakeTopic{records: records, subjects: []string{test.subject}}
		_, err := route(topic.router(), test.key, test.value, 1)
		topic.checkSaid(t, test.key, err, test.said)
		forced := topic.router()
		forced.w.Force = true
		_, err = route(forced, test.key, test.value, 1)
		topic.checkSaid(t, test.key+", forced", err, "")
	}
}

// If keys have their schema ID in a header, a tombstone needs that header.
func TestKeyIDInHeader(t *testing.T) {
	header := []batch.RecordHeader{{Key: []byte(schema.KeyHeader), Value: []byte("\x00\x00\x00\x00\x01")}}
	for said, headers := range map[string][]batch.RecordHeader{"": header, "which this record lacks": nil} {
		topic := &fakeTopic{records: []recent.Record{{Key: []byte("\x06ann"), HasKeyHeader: true}}}
		_, err := topic.router().Route(&format.ProducerRecord{Key: []byte("ann"), Headers: headers}, format.Origin{}, 1, 0)
		topic.checkSaid(t, "a tombstone", err, said)
	}
}
