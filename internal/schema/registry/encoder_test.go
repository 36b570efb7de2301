package registry_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// version adds a version of a subject. more has further fields of its record.
func (s *site) version(subject string, version, id int, text, more string) {
	s.t.Helper()
	quoted, _ := json.Marshal(text) // a string can't fail
	s.add(registry.DefaultTopic, format.ProducerRecord{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d}`, subject, version),
		Value: fmt.Appendf(nil, `{"id":%d,"schema":%s%s}`, id, quoted, more),
	})
}

func (s *site) writer(topic string, f format.Format, value registry.Choice) *produce.LineWriter {
	p := s.topic(topic)
	w := produce.NewLineWriter(p, f)
	w.SetEncoder(s.registry.NewEncoder(p.TopicPartition(), registry.Choice{}, value))
	return w
}

func (s *site) write(topic string, f format.Format, lines string) error {
	_, err := s.writer(topic, f, registry.Choice{}).Write([]byte(lines + "\n"))
	return err
}

var beforeKey = regexp.MustCompile(`(?m)^.*"leaderEpoch":-?\d+,`)

// records returns the lines of records.jsonl from their keys on.
func (s *site) records(topic string) string {
	s.t.Helper()
	return beforeKey.ReplaceAllString(readAll(s.t, s.topic(topic).View(format.JSONL)), "{")
}

func checkError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !errors.Is(err, format.ErrInvalidLine) || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want an invalid line and %q", err, part)
		}
	}
}

func TestLatestVersion(t *testing.T) {
	s := newSite(t)
	s.version("t-value", 1, 11, withField("a"), "")
	s.version("t-value", 2, 12, withField("b"), "")
	s.version("t-value", 3, 13, withField("c"), "")
	s.version("t-value", 3, 13, withField("c"), `,"deleted":true`)
	open := s.writer("t", format.Decoded, registry.Choice{})
	_, err := open.Write([]byte("\ufeff{\"b\":\"1\"}\r\n\r\nnull\n"))
	must(t, err)

	s.version("t-value", 4, 14, withField("d"), "")
	_, err = open.Write([]byte(line("b", "2"))) // it keeps its version
	must(t, err)
	must(t, s.write("t", format.Decoded, `{"d":"3"}`))
	_, err = s.writer("t", format.Decoded, registry.ParseChoice("13", "")).Write([]byte(line("c", "4")))
	must(t, err)
	must(t, compare(readAll(t, s.topic("t").View(format.Values)), fmt.Sprintf("%s\n\n%s\n%s\n%s\n", encoded(12, "1"), encoded(12, "2"), encoded(14, "3"), encoded(13, "4"))))

	s.add(registry.DefaultTopic, format.ProducerRecord{Key: []byte(`{"keytype":"DELETE_SUBJECT","subject":"t-value"}`), Value: []byte(`{"subject":"t-value","version":4}`)})
	s.version("t-shop.R", 1, 11, withField("a"), "")
	err = s.write("t", format.Decoded, `{"d":"5"}`)
	if checkError(t, err, `no subject "t-value"`, `it has "t-shop.R"`); !errors.Is(err, format.ErrNoSchema) {
		t.Errorf("%v isn't ErrNoSchema", err)
	}
}

func TestEncodeRecords(t *testing.T) {
	const events = `[{"type":"record","name":"Opened","fields":[{"name":"id","type":"string"}]},{"type":"record","name":"Closed","fields":[{"name":"id","type":"string"}]}]`
	s := newSite(t)
	s.version("keyed-key", 1, 1, `"string"`, "")
	s.version("keyed-value", 1, 2, withField("a"), "")
	s.version("events", 1, 3, events, "")
	s.version("proto", 1, 4, `syntax = "proto3"; package p; message A { int32 n = 1; } message B { int32 n = 1; }`, `,"schemaType":"PROTOBUF"`)
	s.version("json", 1, 5, `{"type":"object","required":["n"]}`, `,"schemaType":"JSON"`)
	s.version("secret", 1, 6, withField("a"), `,"ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}`)
	s.version("sealed", 1, 7, withField("a"), `,"ruleSet":{"encodingRules":[{"type":"ENCRYPT_PAYLOAD"}]}`)
	for i, c := range []struct{ topic, line, want string }{
		{
			"keyed", `{"decoded":{"key":"k","value":{"a":"x"}}}`,
			`{"key":"\u0000\u0000\u0000\u0000\u0001\u0002k","value":"\u0000\u0000\u0000\u0000\u0002\u0002x","headers":[],` +
				`"decoded":{"key":"k","value":{"a":"x"},"keySchema":{"id":1},"valueSchema":{"id":2}}}`,
		},
		{
			"", `{"decoded":{"key":"plain","value":{"Closed":{"id":"a"}},"valueSchema":{"subject":"events"}}}`,
			`{"key":"plain","value":"\u0000\u0000\u0000\u0000\u0003\u0002\u0002a","headers":[],` +
				`"decoded":{"key":"plain","value":{"id":"a"},"keySchema":{"type":"text"},"valueSchema":{"id":3,"branches":{".":"Closed"}}}}`,
		},
		{
			"", `{"headers":[["__value_schema_id","old"]],"decoded":{"value":{"n":1},"valueSchema":{"id":4,"message":"B"}}}`,
			`{"key":null,"value":"\u0008\u0001","headers":[["__value_schema_id","\u0000\u0000\u0000\u0000\u0004\u0002\u0002"]],` +
				`"decoded":{"key":null,"value":{"n":1},"valueSchema":{"id":4,"message":"p.B"}}}`,
		},
		{
			"", `{"key":"k","decoded":{"value":{"n": 1.0},"valueSchema":{"id":5}}}`,
			`{"key":"k","value":"\u0000\u0000\u0000\u0000\u0005{\"n\":1.0}","headers":[],"decoded":{"key":"k","value":{"n":1.0},"keySchema":{"type":"text"},"valueSchema":{"id":5}}}`,
		},
		{"", `{"decoded":{"key":42,"value":null}}`, `{"key":"42","value":null,"headers":[]}`},
	} {
		if c.topic == "" {
			c.topic = fmt.Sprint("t", i)
		}
		must(t, s.write(c.topic, format.JSONL, c.line))
		// What is printed can be written back without the bytes.
		if _, decoded, ok := strings.Cut(s.records(c.topic), `"headers":`); ok && strings.Contains(decoded, "decoded") {
			must(t, s.write(c.topic, format.JSONL, `{"headers":`+decoded))
			c.want += "\n" + c.want
		}
		must(t, compare(s.records(c.topic), c.want+"\n"))
	}
	for line, want := range map[string]string{
		`{"decoded":{"value":{"a":1}}}`:                                               "decoded.value: doesn't fit schema 2: field .a: expected a string, not 1",
		`{"decoded":{"key":5,"value":null}}`:                                          "decoded.key: doesn't fit schema 1",
		`{"decoded":{"value":{"id":"a"},"valueSchema":{"id":3}}}`:                     "Closed",
		`{"decoded":{"value":{},"valueSchema":{"id":5}}}`:                             "doesn't fit schema 5",
		`{"decoded":{"value":{"a":"x"},"valueSchema":{"id":6}}}`:                      "demand encryption",
		`{"decoded":{"value":{"a":"x"},"valueSchema":{"id":7}}}`:                      "demand encryption",
		`{"decoded":{"value":{"a":"x"},"valueSchema":{"id":99}}}`:                     "schema 99: not found",
		`{"decoded":{"value":{"a":"x"},"valueSchema":{"id":2,"subject":"s"}}}`:        "only one of",
		`{"decoded":{"value":{"a":"x"},"valueSchema":{"ID":2}}}`:                      "field .ID: unknown field",
		`{"decoded":{"value":{"a":"x"},"valueschema":{"id":2}}}`:                      `unknown field "valueschema"`,
		`{"decoded":{"value":{"a":"x","a":"y"}}}`:                                     `duplicate field "a"`,
		`{"decoded":{"key":null}}`:                                                    `missing field "value"`,
		`{"decoded":{"key":null,"error":"value: cut off"}}`:                           `keep the field "value"`,
		`{"headers":[["apicurio.value.globalId","x"]],"decoded":{"value":{"a":"x"}}}`: "Apicurio",
	} {
		checkError(t, s.write("keyed", format.JSONL, line), want)
	}
	checkError(t, s.write("t1", format.JSONL, `{"value":"v","decoded":{"key":{"id":1}}}`), `no subject "t1-key"`)
}

func TestEncodedKeysChoosePartitions(t *testing.T) {
	s := newSite(t)
	s.version("t-key", 1, 1, `"string"`, "")
	must(t, s.CreateTopic("t", 7, nil))
	topic, err := s.TopicLog("t")
	must(t, err)
	w := produce.NewLineWriter(topic, format.JSONL)
	w.SetEncoder(s.registry.EncoderFor(naming.TopicPartition{Topic: "t"}, schema.ID{}))
	want := map[int]int64{}
	for _, key := range strings.Split("abcdefgh", "") {
		_, err := fmt.Fprintf(w, `{"value":"v","decoded":{"key":%q}}`+"\n", key)
		must(t, err)
		want[produce.PartitionForKey(encoded(1, key), 7)]++
	}
	for i, p := range topic.Partitions() {
		if p.EndOffset() != want[i] {
			t.Errorf("partition %d has %d records, want %d", i, p.EndOffset(), want[i])
		}
	}
}

func TestUndecodedValuesAreWrittenBack(t *testing.T) {
	s := newSite(t)
	s.version("copy-value", 1, 1, withField("a"), "")
	s.add("t", value(1, "x"), value(9, "unknown"), format.ProducerRecord{})
	must(t, s.write("copy", format.Decoded, s.text("t")))
	must(t, compare(s.records("copy"), s.records("t")))
}

// If the registry can't be asked, a key must not be taken for one without a schema.
func TestKeysDuringOutage(t *testing.T) {
	s := openWith(t, registry.Options{Latest: func(context.Context, string, naming.TopicPartition) (schema.Lookup, error) {
		return schema.Lookup{}, errors.New("unreachable")
	}})
	s.version("t-value", 1, 1, withField("a"), "")
	checkError(t, s.write("t", format.JSONL, `{"decoded":{"key":"k","value":{"a":"x"}}}`), `subject "t-key": unreachable`)
	must(t, s.write("t", format.Decoded, `{"a":"x"}`))

	none := newSite(t) // without any registry, keys can only be plain
	must(t, none.write("t", format.JSONL, `{"decoded":{"key":"k","value":7,"valueSchema":{"type":"int"}}}`))
	checkError(t, none.write("t", format.Decoded, `7`), "the topic _schemas isn't here")
}

func openWith(t *testing.T, opts registry.Options) *site {
	s := &site{t: t, log: new(fixture.Buffer)}
	opts.Log, opts.Topic = s.log.Logger(), registry.DefaultTopic
	s.registry = registry.New(opts)
	s.Store = teststore.Open(t, t.TempDir(), logstore.Options{Schemas: s.registry})
	s.registry.ReadFrom(source.Schemas(local.New(s.Store)))
	t.Cleanup(s.registry.Close)
	return s
}

func TestOtherSerializers(t *testing.T) {
	const start, time = "\x00\x00\x01\xa2\x84\x4d\x7b\x00", `"start":"2026-12-17T14:00:00.000Z"`
	long := func(n byte) string { return "\x00\x00\x00\x00\x00\x00\x00" + string(n) }
	header := func(name, value string) []batch.RecordHeader {
		return []batch.RecordHeader{{Key: []byte(name), Value: []byte(value)}}
	}
	for _, c := range []struct {
		rule, key, value string
		headers          []batch.RecordHeader
		want             string
	}{
		{"long-keys,int-values", long(7), "\xff\xff\xff\xfe", nil, `{"key":7,"value":-2,"keySchema":{"type":"long"},"valueSchema":{"type":"int"}}`},
		{"other=long-keys", long(7), "v", nil, ""},
		{"t*=LONG-KEYS", "short", "v", nil, ""},
		{"windowed-keys", "k" + start, "1", nil, `{"key":{"key":"k",` + time + `},"value":1,"keySchema":{"type":"text","window":"time"},"valueSchema":{"type":"json"}}`},
		{"windowed-keys", string(encoded(1, "x")) + start, "1", nil, `{"key":{"key":{"a":"x"},` + time + `},"value":1,"keySchema":{"id":1,"window":"time"},"valueSchema":{"type":"json"}}`},
		{"window-store-keys", start + "\x00\x00\x00\x02", "1", nil, `{"key":{"key":"",` + time + `,"sequence":2},"value":1,"keySchema":{"type":"text","window":"store"},"valueSchema":{"type":"json"}}`},
		{"windowed-keys", "only some text", "1", nil, ""},
		{"apicurio", "k", "\x00" + long(1) + "\x02x", nil, `{"key":"k","value":{"a":"x"},"keySchema":{"type":"text"},"valueSchema":{"id":"global-1"}}`},
		{"apicurio", "k", "\x02x", header("apicurio.value.contentId", long(1)), `{"key":"k","value":{"a":"x"},"keySchema":{"type":"text"},"valueSchema":{"id":1}}`},
		{"debezium", "k", "\x00" + long(1) + "\x02x", header("apicurio.value.contentId", long(1)), ""},
		// MirrorMaker's heartbeat, checkpoint and offset sync.
		{"debezium", "\x00\x01a\x00\x06backup", "\x00\x00" + start, nil, ""},
		{"debezium", "\x00\x01g\x00\x01t\x00\x00\x00\x00", "\x00\x00" + start + long(1) + "\x00\x01m", nil, ""},
		{"debezium", "\x00\x06orders\x00\x00\x00\x00", "\x00\x00\x00\x00\x01\x00\x00\x00" + long(1), nil, ""},
	} {
		var opts registry.Options
		must(t, opts.Serdes.Add(c.rule))
		s := openWith(t, opts)
		s.register(1, "a")
		s.add("t", format.ProducerRecord{Key: []byte(c.key), Value: []byte(c.value), Headers: c.headers})
		printed := s.records("t")
		_, got, _ := strings.Cut(strings.TrimSuffix(printed, "}\n"), `"decoded":`)
		if got != c.want {
			t.Errorf("%s, %q:\n got %s\nwant %s", c.rule, c.key, got, c.want)
		}
		if c.want != "" && c.rule != "apicurio" {
			plain := newSite(t) // the line is enough, without the rule
			plain.register(1, "a")
			value, _ := json.Marshal(map[string][]byte{"base64": []byte(c.value)}) // bytes can't fail
			must(t, plain.write("t", format.JSONL, `{"value":`+string(value)+`,"decoded":`+got+"}"))
			must(t, compare(readAll(t, plain.topic("t").View(format.TSV)), readAll(t, s.topic("t").View(format.TSV))))
		}
	}
}
