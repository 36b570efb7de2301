package interop

import (
	"strings"
	"testing"

	"klogfs/internal/test/kafkatest"
)

// TestSchemaFiles lets Google's and Apache's Python libraries judge what klogfs reads and writes with schemas from files.
func TestSchemaFiles(t *testing.T) {
	t.Parallel()
	const comparisons = 21
	out, err := kafkatest.Python(t, "testdata/schemas/plain.py", klogfsBinary(t), t.TempDir()).CombinedOutput()
	if err != nil || strings.Count(string(out), " 200\n") != comparisons {
		t.Fatalf("plain.py: %v, want %d comparisons:\n%s", err, comparisons, out)
	}
}
