package interop

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// testSchemas compares what klogfs decodes with what Confluent's deserializers do. It owns the topic _schemas.
func testSchemas(t *testing.T, set *sourceSet) {
	python := startSerializers(t, set.server)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	store, cluster := set.sources[0].mount.in(t), set.sources[1].mount.in(t)
	records := 0
	for _, want := range python.Topics {
		records += len(want)
	}
	if records < 500 {
		t.Fatalf("produce.py has written only %d records", records)
	}

	// These sources can get schemas only from the registry.
	registry, err := url.Parse(python.URL)
	if err != nil {
		t.Fatal(err)
	}
	user, password, _ := strings.Cut(python.UserInfo, ":")
	checkRegistry := func(t *testing.T, undecodable string) {
		registry.User = url.UserPassword(user, password)
		flags := []string{"--schemas-topic", "missing", "--schema-registry", registry.String()}
		python.check(t, newMount(t, set.logDir, flags...), "kafka://"+set.server, undecodable, flags...)
	}
	t.Run("wrong password", func(t *testing.T) {
		registry.User = url.UserPassword(user, "not-"+password)
		m := newMount(t, set.logDir, "--schemas-topic", "missing", "--schema-registry", registry.String())
		m.checkUndecodable("schemas.avro-0/offset/0..3.decoded.jsonl")
		checkAllFail(t, m.read("schemas.avro-0", "offset", "0..3.jsonl"), 3)
		fixture.Eventually(t, func() bool { return m.stderr.Count("401") > 0 })
		if m.stderr.Count("s3cret") > 0 {
			t.Error("the log has the password")
		}
	})
	t.Run("registry", func(t *testing.T) { checkRegistry(t, "") })
	written := maps.Clone(python.Topics) // the next tests add records
	t.Run("encode", func(t *testing.T) {
		testEncoding(t, python, cluster.in(t), clusterShell{t, t.TempDir(), set.server}, registry.String())
	})
	t.Run("follow", func(t *testing.T) { testLateSchemas(t, python, cluster.in(t)) })
	for _, subject := range []string{"order", "karapace-order"} {
		python.ask(t, "delete "+subject+" 1", new(int))
	}
	t.Run("served", func(t *testing.T) { testServedRegistry(t, python, set.logDir, written) })
	python.stop(t)
	// One topic has a schema ID that was never registered, which only a registry that answers can tell.
	t.Run("cache of the registry", func(t *testing.T) { checkRegistry(t, "schemas.mixed") })

	copyTopic(cluster, store, "_schemas")
	for topic := range python.Topics {
		copyTopic(cluster, store, topic)
	}
	for _, s := range set.sources {
		t.Run(s.name, func(t *testing.T) {
			m := s.mount.in(t)
			m.waitForRecords("_schemas", cluster)
			for topic := range python.Topics {
				m.waitForRecords(topic, cluster)
			}
			python.check(t, m, s.from, "")
		})
	}
}

// testEncoding writes each topic's records again from their JSON, and lets Confluent's deserializers read them.
func testEncoding(t *testing.T, python *serializers, m *mount, sh clusterShell, registry string) {
	withoutBytes := regexp.MustCompile(`(?m)^.*?("headers":\[.*\],"decoded":.*)$`)
	flags := " --schemas-topic missing --schema-registry '" + registry + "' $KAFKA "
	for i, topic := range []string{"schemas.avro", "schemas.protobuf", "schemas.json", "schemas.guids", "schemas.evolution"} {
		m.waitForTopic(topic)
		lines := withoutBytes.ReplaceAll(m.read(topic+"-0", "records.jsonl"), []byte("{$1"))
		if i%2 == 0 {
			fixture.WriteFile(t, m.path("topics", topic, "write.jsonl"), lines)
		} else {
			fixture.WriteFile(t, filepath.Join(sh.dir, "lines"), lines)
			sh.run("klogfs produce --format jsonl" + flags + topic + " lines")
		}
		want := python.Topics[topic]
		var got []deserialized
		python.ask(t, fmt.Sprint("read ", topic, " ", len(want)), &got)
		decoded := func(records []deserialized) (all [][]byte) {
			for _, r := range records {
				all = append(all, r.Decoded)
			}
			return all
		}
		checkJSON(t, topic, decoded(got), decoded(want))
		python.Topics[topic] = append(want, got...)
	}
	sh.check(`klogfs topic create $KAFKA --topic by-subject >/dev/null; klogfs cat --format decoded $KAFKA schemas.json > values
		klogfs produce --format decoded --value-schema event`+flags+`by-subject values
		klogfs cat --format decoded $KAFKA by-subject | cmp - values`, "")
}

// testLateSchemas checks that an open file decodes records whose schemas are registered later.
func testLateSchemas(t *testing.T, python *serializers, m *mount) {
	m.waitForTopic("schemas.late")
	follower := m.startJob("exec 3< schemas.late-0/follow.decoded.jsonl", "cat <&3")
	var want []byte
	for _, field := range []string{"first", "second", "third"} {
		var record deserialized
		python.ask(t, "register "+field, &record)
		want = append(want, canonicalJSON(t, record.Line)...)
		follower.checkOutput(want)
	}
}

// copyTopic copies a topic with one partition.
func copyTopic(from, to *mount, topic string) {
	from.waitForTopic(topic)
	fixture.MkdirAll(to.t, to.path("topics", topic))
	fixture.WriteFile(to.t, to.path(topic+"-0", "write.jsonl"), from.read(topic+"-0", "records.jsonl"))
}

// waitForTopic waits until the mount shows a topic that another client has created.
func (m *mount) waitForTopic(topic string) {
	m.t.Helper()
	fixture.Until(m.t, func() error { return m.tryRead(topic + "-0/values") })
}

// waitForRecords waits until partition 0 of a topic has the same values as in another mount.
func (m *mount) waitForRecords(topic string, other *mount) {
	m.t.Helper()
	m.waitForTopic(topic)
	fixture.Eventually(m.t, func() bool { return bytes.Equal(m.read(topic+"-0", "values"), other.read(topic+"-0", "values")) })
}

// check compares the files of a mount, and the output of klogfs cat for a source, with the expected JSON.
// For the topic undecodable, the format decoded must fail, and the formats with the exact bytes must go on.
func (s *serializers) check(t *testing.T, m *mount, from, undecodable string, flags ...string) {
	cat := func(topic string, args ...string) []byte {
		out, _ := runProgram(t, 0, klogfsBinary(t), slices.Concat([]string{"cat"}, flags, args, []string{from, topic})...)
		return []byte(out)
	}
	for topic, records := range s.Topics {
		var lines, decoded [][]byte
		var single []byte
		for offset, r := range records {
			lines, decoded = append(lines, r.Line), append(decoded, r.Decoded)
			single = append(single, m.read(topic+"-0", "offset", fmt.Sprint(offset, ".json"))...)
		}
		checkJSON(t, topic+": a range", splitLines(m.read(topic+"-0", "offset", "3..17.decoded.jsonl")), lines[3:17])
		checkJSON(t, topic+": records.jsonl", decodedFields(t, m.read(topic+"-0", "records.jsonl")), decoded)
		checkJSON(t, topic+": offset/<n>.json", decodedFields(t, single), decoded)
		checkJSON(t, topic+": cat --format jsonl", decodedFields(t, cat(topic, "--format", "jsonl")), decoded)
		if topic == undecodable {
			m.checkUndecodable(topic + "-0/decoded.jsonl")
			_, messages := runProgram(t, 2, klogfsBinary(t), slices.Concat([]string{"cat", "--format", "decoded"}, flags, []string{from, topic})...)
			checkContains(t, "the messages of cat --format decoded", messages, "is unreachable")
			continue
		}
		checkJSON(t, topic+": decoded.jsonl", splitLines(m.read(topic+"-0", "decoded.jsonl")), lines)
		checkJSON(t, topic+": cat --format decoded", splitLines(cat(topic, "--format", "decoded")), lines)
	}

	// The bytes of the records have none of these patterns.
	for _, search := range []struct{ topic, flag, pattern string }{
		{"schemas.avro", "--grep", `"color":"GREEN"|"date":"2026-12-17"`},
		{"schemas.avro", "--key", `"id":9223372036854775807,`},
		{"schemas.protobuf", "--grep", `"currency":"EUR"`},
		{"schemas.guids", "--grep", `"country":"JP"|"a_bool":true`},
	} {
		var want [][]byte
		for _, r := range s.Topics[search.topic] {
			parts := struct{ Key, Value json.RawMessage }{Value: r.Line}
			if err := json.Unmarshal(r.Decoded, &parts); err != nil {
				t.Fatal(err)
			}
			text := map[string][]byte{"--key": parts.Key, "--grep": parts.Value}[search.flag]
			if regexp.MustCompile(search.pattern).Match(canonicalJSON(t, text)) {
				want = append(want, r.Line)
			}
		}
		checkJSON(t, fmt.Sprint("cat ", search), splitLines(cat(search.topic, "--format", "decoded", search.flag, search.pattern)), want)
	}
}

// checkUndecodable checks that a view fails, because it needs a registry that gives no answer.
func (m *mount) checkUndecodable(name string) {
	m.t.Helper()
	if err := m.tryRead(name); !errors.Is(err, syscall.EIO) {
		m.t.Errorf("read %s: got %v, want EIO", name, err)
	}
}

// checkAllFail checks that records.jsonl has n lines, and that each has an error in place of the decoded record.
func checkAllFail(t *testing.T, text []byte, n int) {
	t.Helper()
	if found := regexp.MustCompile(`(?m)^\{.*"decoded":\{.*"error":".+\}$`).FindAll(text, -1); len(found) != n {
		t.Errorf("want %d lines with an error, got:\n%s", n, text)
	}
}

func splitLines(text []byte) [][]byte { return slices.Collect(bytes.Lines(text)) }

var schemaFields = regexp.MustCompile(`,"(key|value)Schema":\{"(id|type)":.*`)

// decodedFields returns the field "decoded" of each record without what it says about schemas, or null.
func decodedFields(t *testing.T, records []byte) (fields [][]byte) {
	t.Helper()
	for line := range bytes.Lines(records) {
		record := struct{ Decoded json.RawMessage }{json.RawMessage("null")}
		if err := json.Unmarshal(line, &record); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		fields = append(fields, schemaFields.ReplaceAll(record.Decoded, []byte("}")))
	}
	return fields
}

// checkJSON compares JSON documents, and reports the first one that differs.
func checkJSON(t *testing.T, what string, got, want [][]byte) {
	t.Helper()
	if len(got) != len(want) || len(want) == 0 {
		t.Errorf("%s: got %d documents, want %d and at least one", what, len(got), len(want))
		return
	}
	for i := range want {
		if g, w := canonicalJSON(t, got[i]), canonicalJSON(t, want[i]); !bytes.Equal(g, w) {
			t.Errorf("%s: document %d differs:\n got %s\nwant %s", what, i, bytes.TrimSpace(got[i]), w)
			return
		}
	}
}

// jsonToken matches strings, numbers and white space. The text of an error belongs to its name.
var jsonToken = regexp.MustCompile(`"error": ?"(?:[^"\\]|\\.)+"|"(?:[^"\\]|\\.)*"|\d[\d.eE+-]*|\s+`)

// canonicalJSON returns a line in which each string and number has only one spelling. It keeps the order of fields, all
// digits, and the sign of zero. It replaces the text of an error.
func canonicalJSON(t *testing.T, doc []byte) []byte {
	t.Helper()
	if len(doc) > 0 && !json.Valid(doc) {
		t.Fatalf("invalid JSON: %s", doc)
	}
	return append(jsonToken.ReplaceAllFunc(doc, func(token []byte) []byte {
		var text string
		switch number, isNumber := new(big.Rat).SetString(string(token)); {
		case isNumber:
			digits, _ := number.FloatPrec()
			return []byte(number.FloatString(digits))
		case bytes.HasPrefix(token, []byte(`"error":`)):
			return []byte(`"error":"…"`)
		case json.Unmarshal(token, &text) == nil:
			return fmt.Appendf(nil, "%q", text)
		}
		return nil
	}), '\n')
}
