package interop

import (
	"fmt"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestAvroJSON stores what Apache Avro prints as JSON. Each line gets Avro's own bytes, and is refused until the user names
// that JSON.
func TestAvroJSON(t *testing.T) {
	t.Parallel()
	const schema = `{"type":"record","name":"R","namespace":"shop","fields":[` +
		`{"name":"amount","type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]},` +
		`{"name":"data","type":["null","bytes"]},{"name":"hash","type":["null",{"type":"fixed","name":"Hash","size":4}]}]}`
	java := kafkatest.RequireJars(t, "org.apache.avro", "avro", "1.12.2")
	fixture.Require(t, "jq")
	sh := clusterShell{t: t, dir: t.TempDir()}
	fixture.WriteFile(t, filepath.Join(sh.dir, "all"), java.Run(t, "testdata/schemas/AvroJSON.java", schema))
	fixture.WriteFile(t, filepath.Join(sh.dir, "schema"), fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s","version":1}|{"id":1,"schema":%q}`, schema))
	const functions = `store() { cut -f 2 "$1" | klogfs produce --format decoded --value-schema s "${@:2}"; }
		same() { cmp <(klogfs cat --format jsonl data "$1" | jq -r '.value | .base64? // @base64') <(cut -f 1 "$1"); }; `
	sh.run(`mkdir data; for t in _schemas all; do klogfs topic create --log-dirs data --topic $t; done; klogfs produce -K '|' data _schemas schema`)
	sh.run(functions + `store all --avro-json data all; same all`)

	sh.check(functions+`awk 'NR % 3300 == 0' all > some
		{ store some --dry-run data all 2>&1 || true; } | grep -c -e --avro-json`, "10")
	sh.check(functions+`grep -E '"amount":\{"bytes":"[1-9][0-9]"\},"data":null,"hash":null' all | sed -n 1,10p > doubtful
		{ store doubtful --dry-run data all 2>&1 || true; } | grep -c 'has two meanings'`, "10")
}

// TestConnectJSON reads what Kafka Connect's JsonConverter writes.
func TestConnectJSON(t *testing.T) {
	t.Parallel()
	const payload = `{"prices":["12.50","-12345678901234567890.01"],"rates":{"a":"0.000000010"},"days":[[7,"1969-12-31"]],"time":"14:00:00.123",` +
		`"at":"2026-12-17T14:00:00.123Z","local":"2026-12-17T14:00:00.000001","variable":"-0.001","real":"NaN","data":"Af8="}` + "\n"
	java := kafkatest.Require(t).Plus(kafkatest.RequireJars(t, "org.apache.kafka", "connect-json", kafkatest.Version))
	sh := clusterShell{t: t, dir: t.TempDir()}
	fixture.WriteFile(t, filepath.Join(sh.dir, "envelopes"), java.Run(t, "testdata/schemas/Connect.java"))
	sh.run(`mkdir data; klogfs topic create --log-dirs data --topic t; klogfs produce data t envelopes`)
	sh.check(`klogfs cat --format decoded --decode connect-json data t`, payload+payload+`{"a":1}`+"\nnull")
}
