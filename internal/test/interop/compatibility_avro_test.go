package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/compat"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// testAvroVerdicts compares klogfs with Apache's library, which Confluent's registry asks. That ignores logical types, so
// klogfs alone refuses a decimal that the reader can't hold.
func testAvroVerdicts(t *testing.T) {
	java := kafkatest.RequireJars(t, "org.apache.avro", "avro", "1.12.2")
	var cases []schemaPair // the new schema reads the old one
	var lines []byte
	for _, p := range avroPairs() {
		cases = append(cases, schemaPair{p.name + " BACKWARD", p.old, p.new}, schemaPair{p.name + " FORWARD", p.new, p.old})
		lines = fmt.Appendf(lines, "%[1]s\n%[2]s\n%[2]s\n%[1]s\n", p.new, p.old)
	}
	file := filepath.Join(t.TempDir(), "schemas")
	fixture.WriteFile(t, file, lines)
	verdicts := strings.Fields(string(java.Run(t, "testdata/schemas/Verdicts.java", file)))
	if len(verdicts) != len(cases) {
		t.Fatalf("%d verdicts, want %d", len(verdicts), len(cases))
	}
	t.Logf("%d verdicts", len(cases))
	known := knownVerdictDifferences()
	for i, c := range cases {
		problems, err := compat.Check(&schema.Schema{Type: schema.Avro, Text: c.new}, &schema.Schema{Type: schema.Avro, Text: c.old})
		isCompatible := verdicts[i] == "COMPATIBLE" && known[c.name].reason != ignoresDecimals
		if err != nil || isCompatible != (len(problems) == 0) {
			t.Errorf("%s: klogfs says %q, %v, and Apache's library %s", c.name, problems, err, verdicts[i])
		}
	}
}
