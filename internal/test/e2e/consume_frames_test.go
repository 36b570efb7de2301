package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestConsumeWithFrames checks that DuckDB, Polars and pandas can read a batch, by its descriptor and by its name.
func TestConsumeWithFrames(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "bash", "duckdb")
	env := kafkatest.Python(t, filepath.Join(fixture.Root(t), "internal/test/everyday/testdata/frames.py")).Env
	dir := t.TempDir()
	mustRun(t, dir, `mkdir data && klogfs topic create --log-dirs data --topic t && seq -f '{"n":%g}' 50000 | klogfs produce data t`)
	python := func(program string) []string { return []string{"python3", "-S", "-c", "import sys; " + program} }
	for name, command := range map[string][]string{
		"DuckDB":         {"duckdb", "-csv", "-noheader", "-c", "select sum(n) from read_json('/dev/stdin')"},
		"Polars":         python("import polars; print(polars.read_ndjson(sys.stdin.buffer)['n'].sum())"),
		"Polars by name": python("import polars; print(polars.scan_ndjson('/dev/stdin').collect()['n'].sum())"),
		"pandas":         python("import pandas; print(pandas.read_json('/dev/stdin', lines=True)['n'].sum())"),
	} {
		cmd := exec.Command("klogfs", append([]string{"consume", "--group", name, filepath.Join(dir, "data"), "t", "--"}, command...)...)
		cmd.Env = env
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "1250025000" {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
