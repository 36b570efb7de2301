package registry_test

import (
	"strings"
	"testing"

	"klogfs/internal/schema/registry"
	"klogfs/logstore/format"
)

const (
	connectKey   = `{"schema":{"type":"int32"},"payload":7}`
	connectValue = `{"schema":{"type":"struct","fields":[{"type":"int32","name":"io.debezium.time.Date","field":"d"},{"type":"double","field":"a"}]},"payload":{"d":1,"a":1.0}}`
	connectShown = `{"d":"1970-01-02","a":1.0}`
)

func connectSite(t *testing.T) *site {
	var opts registry.Options
	must(t, opts.Serdes.Add("connect-json"))
	return openWith(t, opts)
}

func TestConnectJSON(t *testing.T) {
	s := connectSite(t)
	s.register(1, "a")
	s.add("t",
		format.ProducerRecord{Key: []byte(connectKey), Value: []byte(connectValue)}, format.ProducerRecord{Key: []byte(connectKey)},
		format.ProducerRecord{Value: []byte("plain")}, value(1, "x"), format.ProducerRecord{Value: []byte(`{"schema":{`)})
	want := connectShown + "\nnull\n\"plain\"\n" + line("a", "x") + `{"base64":"eyJzY2hlbWEiOns=","error":"can't be decoded as connect-json: it isn't valid`
	if got := s.text("t"); !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	printed := s.records("t")
	checkCount(t, printed, `"decoded":{"key":7,"value":`+connectShown+`,"keySchema":{"type":"connect-json"},"valueSchema":{"type":"connect-json"}}`, 1)
	checkCount(t, printed, `"decoded":{"key":7,"value":null,"keySchema":{"type":"connect-json"}}`, 1)
	must(t, s.write("copy", format.JSONL, printed))
	must(t, compare(s.records("copy"), printed))
}

// A payload is never stored in place of its envelope.
func TestConnectPayloadsAreRefused(t *testing.T) {
	const refusal = "klogfs reads connect-json, but"
	plain := newSite(t) // the line is enough, without the rule
	plain.version("t-value", 1, 1, withField("a"), "")
	checkError(t, plain.write("t", format.JSONL, `{"decoded":{"value":{"a":"x"},"valueSchema":{"type":"connect-json"}}}`), refusal)
	checkError(t, plain.write("t", format.JSONL, `{"decoded":{"value":null,"valueSchema":{"type":"connect-json"}}}`), refusal)
	checkError(t, plain.write("t", format.JSONL, `{"value":null,"decoded":{"key":7,"keySchema":{"type":"connect-json"}}}`), refusal)

	s := connectSite(t)
	checkError(t, s.write("t", format.Decoded, connectShown), refusal)
	checkError(t, s.write("t", format.JSONL, `{"decoded":{"key":7,"value":null}}`), refusal)
	separated := format.Syntax{Format: format.Decoded, Separator: []byte("|")}
	for key, want := range map[string]string{"7": "error", connectKey: "7"} {
		if got := s.keyOf(separated, registry.Choice{}, key+"|null"); got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
	s.version("avro-value", 1, 1, withField("a"), "")
	must(t, s.write("avro", format.JSONL, `{"decoded":{"key":7,"value":{"a":"x"}}}`))
}
