package registry_test

import (
	"regexp"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/logstore/format"
)

// TestRecordsKeepTheirBytes checks records whose JSON alone would be encoded in another way.
func TestRecordsKeepTheirBytes(t *testing.T) {
	s := newSite(t)
	s.version("copy-key", 1, 1, `"string"`, "")
	s.version("copy-value", 1, 2, `["null","string"]`, "")
	avroNull := []byte("\x00\x00\x00\x00\x02\x00")
	s.add("t", format.ProducerRecord{Key: []byte("plain"), Value: avroNull}, format.ProducerRecord{Key: []byte(`"quoted"`), Value: avroNull},
		format.ProducerRecord{Key: encoded(1, "k"), Value: []byte(`{"a":1}`)}, format.ProducerRecord{Key: encoded(1, "k"), Value: []byte("null")},
		format.ProducerRecord{Key: encoded(1, "k"), Value: []byte("\xff")}, format.ProducerRecord{Key: encoded(1, "k")})
	must(t, s.write("copy", format.JSONL, regexp.MustCompile(`(?m)^.*"decoded":`).ReplaceAllString(s.records("t"), `{"decoded":`)))
	must(t, compare(s.records("copy"), s.records("t")))

	s.version("open-value", 1, 3, `{}`, `,"schemaType":"JSON"`)
	s.add("unknown", value(9, "x"))
	must(t, s.write("open", format.Decoded, s.text("unknown")))
	must(t, compare(s.records("open"), s.records("unknown")))

	// A record whose schema has no null becomes a tombstone, and a line with a value needs no valid "decoded".
	must(t, s.write("other", format.JSONL, `{"decoded":{"value":null,"valueSchema":{"id":1}}}
		{"value":"x","decoded":null}
		{"value":"x","decoded":{"note":1}}`))
	must(t, compare(s.text("other"), "null\n\"x\"\n\"x\"\n"))
}

func TestCopyToOtherRegistry(t *testing.T) {
	from, to := newSite(t), newSite(t)
	from.version("t-key", 1, 1, `"string"`, "")
	from.version("t-value", 1, 2, withField("a"), "")
	to.version("t-value", 1, 1, withField("a"), "")
	to.version("t-key", 1, 2, `"string"`, "")
	from.add("t", format.ProducerRecord{Key: encoded(1, "k"), Value: encoded(2, "x")}, format.ProducerRecord{},
		format.ProducerRecord{Key: []byte("plain"), Value: []byte(`{"a":"y"}`)})
	to.add("want", format.ProducerRecord{Key: encoded(2, "k"), Value: encoded(1, "x")}, format.ProducerRecord{},
		format.ProducerRecord{Key: encoded(2, "plain"), Value: encoded(1, "y")})
	w := to.writer("t", format.JSONL, registry.Choice{})
	w.SetEncoder(to.registry.NewEncoder(naming.TopicPartition{Topic: "t"}, registry.ParseChoice("t-key", ""), registry.ParseChoice("t-value", "")))
	_, err := w.Write([]byte(from.records("t")))
	must(t, err)
	must(t, compare(to.records("t"), to.records("want")))

	_, err = w.Write([]byte(`{"key":"\u0000\u0000\u0000\u0000\u0001\u0002k","value":null}` + "\n")) // as kcat -J has it
	checkError(t, err, "key: it has a schema ID")
}

func TestKeysBeforeSeparator(t *testing.T) {
	var opts registry.Options
	must(t, opts.Serdes.Add("numbers=int-keys"))
	s := openWith(t, opts)
	s.version("avro-key", 1, 1, `"string"`, "")
	for topic, want := range map[string]string{"plain": "k", "avro": string(encoded(1, "k")), "numbers": "\x00\x00\x00\x07"} {
		syntax := format.Syntax{Format: format.Decoded, Separator: []byte("|"), EmptyIsNull: true}
		syntax.Encoder = s.registry.NewEncoder(naming.TopicPartition{Topic: topic}, registry.Choice{}, registry.Choice{})
		var r format.ProducerRecord
		must(t, new(format.Parser).ParseAs(&syntax, []byte(map[bool]string{false: "k|", true: "7|"}[topic == "numbers"]), &r))
		if string(r.Key) != want || r.Value != nil {
			t.Errorf("%s: got %q and %q, want %q and null", topic, r.Key, r.Value, want)
		}
	}
}

func TestSubjectsInContexts(t *testing.T) {
	s := newSite(t)
	s.version(":.prod:things-value", 1, 1, withField("a"), "")
	s.version("other-value", 1, 1, withField("b"), "")
	must(t, s.write("things", format.Decoded, `{"a":"x"}`))
	for _, subject := range []string{"things-value", ":.prod:things-value"} {
		_, err := s.writer("t", format.Decoded, registry.ParseChoice(subject, "")).Write([]byte(line("b", "x")))
		checkError(t, err, "another subject has its ID 1 too")
	}
}
