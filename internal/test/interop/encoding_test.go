package interop

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// A clusterShell runs commands of a user, with the address of a cluster in $KAFKA.
type clusterShell struct {
	t           *testing.T
	dir, server string
}

func (s clusterShell) run(script string) string {
	s.t.Helper()
	start := fmt.Sprintf("set -eo pipefail; cd %q; PATH=%q:$PATH; KAFKA=kafka://%s; XDG_CACHE_HOME=$PWD; export XDG_CACHE_HOME; ", s.dir, filepath.Dir(klogfsBinary(s.t)), s.server)
	out, _ := runProgram(s.t, 0, "bash", "-c", start+script)
	return strings.TrimSpace(out)
}

func (s clusterShell) check(script, want string) {
	s.t.Helper()
	if got := s.run(script); got != want {
		s.t.Errorf("%s:\n got %s\nwant %s", script, got, want)
	}
}

// TestSerializers checks klogfs against the Java libraries that write and read keys and values.
func TestSerializers(t *testing.T) {
	t.Parallel()
	kafka := kafkatest.Require(t)
	fixture.Require(t, "jq")
	broker := kafka.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	broker.Start()
	shell := func(t *testing.T) clusterShell { return clusterShell{t, t.TempDir(), broker.Addr()} }
	shell(t).run(`klogfs topic create $KAFKA --topic _schemas`)
	t.Run("Avro", func(t *testing.T) { testAvroLibrary(t, kafka, shell(t)) })
	t.Run("Avro's verdicts", testAvroVerdicts)
	t.Run("Glue", func(t *testing.T) { testGlue(t, shell(t)) })
	t.Run("Streams", func(t *testing.T) { testStreams(t, kafka, shell(t)) })
	t.Run("Apicurio", func(t *testing.T) { testApicurio(t, shell(t)) })
}

// testAvroLibrary lets Apache Avro read what klogfs has encoded from the JSON of random values.
func testAvroLibrary(t *testing.T, kafka *kafkatest.Kafka, sh clusterShell) {
	const schemaFile, count = "testdata/schemas/everything.avsc", "3000"
	java := kafkatest.RequireJars(t, "org.apache.avro", "avro", "1.12.2").Plus(kafka)
	text, err := json.Marshal(string(readFile(t, schemaFile)))
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(sh.dir, "schema"), fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"random-value","version":1}|{"id":1,"schema":%s}`, text))
	sh.run(`klogfs produce -K '|' $KAFKA _schemas schema; for t in random by-command by-mount; do klogfs topic create $KAFKA --topic $t; done`)
	java.Run(t, "testdata/schemas/Avro.java", "produce", sh.server, "random", schemaFile, "1", count)
	sh.run(`klogfs cat --format jsonl $KAFKA random | sed 's/^.*"decoded":/{"decoded":/' > lines; klogfs produce --format jsonl $KAFKA by-command lines`)
	m := newMount(t, "kafka://"+sh.server)
	fixture.WriteFile(t, m.path("topics", "by-mount", "write.jsonl"), readFile(t, filepath.Join(sh.dir, "lines")))
	for _, topic := range []string{"by-command", "by-mount"} {
		if same := java.Run(t, "testdata/schemas/Avro.java", "check", sh.server, topic, schemaFile, "1", count); string(same) != count+"\n" {
			t.Errorf("%s has %s records, want %s", topic, same, count)
		}
	}
}

// testGlue reads what AWS Glue's library writes. It numbers Protobuf's messages by their names, also nested ones and those of maps.
func testGlue(t *testing.T, sh clusterShell) {
	java := kafkatest.RequireJars(t, "software.amazon.glue", "schema-registry-serde", "1.1.27")
	avsc, proto := filepath.Join(sh.dir, "visit.avsc"), filepath.Join(sh.dir, "visit.proto")
	fixture.WriteFile(t, avsc, []byte(`{"type":"record","name":"Visit","fields":[{"name":"page","type":"string"}]}`))
	fixture.WriteFile(t, proto, []byte(`syntax = "proto3"; package web; message Visit { string page = 1; }
		message Click { map<string, int32> counts = 1; message Place {} } message View { string page = 1; }`))
	fixture.WriteFile(t, filepath.Join(sh.dir, "lines"), java.Run(t, "testdata/schemas/Glue.java", avsc, proto))
	sh.run(`klogfs topic create $KAFKA --topic glue; klogfs produce --json $KAFKA glue lines`)
	for format, kinds := range map[string]string{"AVRO": "glue,visit.avsc", "PROTOBUF": "glue,visit.proto:Visit", "JSON": "glue-json"} {
		sh.check(`klogfs cat --format decoded --key `+format+` --decode `+kinds+` $KAFKA glue`, `{"page":"home"}`+"\n"+`{"page":"home"}`)
	}
	sh.check(`klogfs cat --format decoded --key PROTOBUF --decode glue,visit.proto:View $KAFKA glue | grep -c 'it is the message web.Visit'`, "2")
}

func testStreams(t *testing.T, kafka *kafkatest.Kafka, sh clusterShell) {
	java := kafka.Plus(kafkatest.RequireJars(t, "org.apache.kafka", "kafka-streams", kafkatest.Version)).
		Plus(kafkatest.RequireJars(t, "org.apache.kafka", "connect-mirror-client", "4.3.2"))
	sh.run(`for t in mirrormaker streams.{numbers,time,session,store}; do klogfs topic create $KAFKA --topic $t; done`)
	java.Run(t, "testdata/schemas/Streams.java", sh.server)
	sh.check(`klogfs cat --format jsonl $KAFKA mirrormaker | jq -c .decoded`, "null\nnull")
	for _, c := range []struct{ topic, kinds, want string }{
		{"numbers", "int-keys,double-values", `[-5,0.1]`},
		{"time", "windowed-keys,long-values", `[{"key":"c42","start":"2026-12-17T14:00:00.000Z"},16777216]`},
		{"session", "session-keys,long-keys,long-values", `[{"key":1797516000000,"start":"2026-12-17T14:00:00.000Z","end":"2026-12-17T14:00:01.500Z"},16777216]`},
		{"store", "window-store-keys,long-values", `[{"key":"c42","start":"2026-12-17T14:00:00.000Z","sequence":3},16777216]`},
	} {
		topic := " $KAFKA streams." + c.topic
		sh.check(`klogfs cat --format jsonl --decode 'streams.*=`+c.kinds+`'`+topic+` | tee line | jq -c '.decoded | [.key, .value]'`, c.want)
		// The line says how to encode it, so the same bytes come back without --decode.
		sh.check(`jq -c 'del(.key, .value)' line | klogfs produce --format jsonl`+topic+`; klogfs cat --format tsv`+topic+` | uniq -c | cut -c 7`, "2")
	}
}

func testApicurio(t *testing.T, sh clusterShell) {
	jars := func(name string) *kafkatest.Kafka {
		return kafkatest.RequireJars(t, "io.apicurio", "apicurio-registry-serdes-"+name+"-serde", kafkatest.ApicurioVersion)
	}
	url := kafkatest.StartApicurio(t)
	sh.run(`for t in apicurio.{avro.{header,prefix,json,content-{header,prefix}},protobuf.{header,prefix,four-bytes}}; do klogfs topic create $KAFKA --topic $t; done`)
	jars("avro").Plus(jars("protobuf")).Run(t, "testdata/schemas/Apicurio.java", sh.server, url)
	cat := `klogfs cat --format decoded --schema-registry ` + url + `/apis/ccompat/v6 --decode apicurio --decode '*.content-prefix=apicurio-content-ids' $KAFKA `
	sh.check(cat+`'apicurio.avro.*' | uniq -c`, `5 {"id":"a1","state":"PAID"}`)
	sh.check(cat+`'apicurio.protobuf.*' | uniq -c`, `3 {"count":7}`)
}
