package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// metricNames returns the names of the metrics in a text. The series of a histogram have one name.
func metricNames(text []byte) map[string]bool {
	names := map[string]bool{}
	for _, name := range regexp.MustCompile(`\b(klogfs|process|go)_[a-z_]+\b`).FindAllString(string(text), -1) {
		for _, part := range []string{"_bucket", "_sum", "_count"} {
			name = strings.TrimSuffix(name, part)
		}
		names[name] = true
	}
	return names
}

// scrape returns the metrics of a mount after all kinds of requests, and those of a mirror.
func scrape(t *testing.T) []byte {
	t.Helper()
	point := mount(t, "--create", "-c", "offsets.topic.num.partitions=1", t.TempDir())
	mustRun(t, point, "mkdir a-0 && echo x > a-0/write && echo 1 > groups/g/a-0/offset && ! cat nosuch")
	text, err := os.ReadFile(filepath.Join(point, "metrics"))
	if err != nil {
		t.Fatal(err)
	}
	mirror := t.TempDir()
	mustRun(t, mirror, `echo '{"version": 1}' > mirror.json && echo '{"partitions": {"a-0": {}}, "bucket": {}}' > status.json`)
	return append(text, mustRun(t, mount(t, mirror), "grep klogfs_mirror_ metrics")+"\n"...)
}

// dashboard returns the text of the Grafana dashboard, and its queries.
func dashboard(t *testing.T) (text []byte, expressions []string) {
	t.Helper()
	text = readProject(t, "examples/grafana-dashboard.json")
	var d struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		if len(p.Targets) == 0 {
			t.Errorf("panel %q has no queries", p.Title)
		}
		for _, target := range p.Targets {
			expressions = append(expressions, target.Expr)
		}
	}
	return text, expressions
}

func readProject(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// scrapeServe returns the metrics of klogfs serve.
func scrapeServe(t *testing.T) []byte {
	addr := kafkatest.ReserveAddr(t)
	console.NewShell(t, t.TempDir(), os.Environ()).MustRun(t, console.Example{
		Command: "klogfs serve --listen 127.0.0.1:0 --metrics-listen " + addr + " " + fixture.Unpack(t, "killed") + " &",
		Want:    "…\nklogfs: serving on …\n",
	})
	resp, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestMetricsAreDocumented checks that docs/monitoring.md has all metrics, and that it, the dashboard
// and the alerting rules only use existing ones.
func TestMetricsAreDocumented(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	text := append(scrape(t), scrapeServe(t)...)
	exported := metricNames(text)
	page := readProject(t, "docs/monitoring.md")
	documented := metricNames(page)
	for name := range exported {
		if strings.HasPrefix(name, "klogfs_") && !documented[name] {
			t.Errorf("docs/monitoring.md doesn't describe %s", name)
		}
	}
	board, _ := dashboard(t)
	rules := readProject(t, "examples/prometheus-rules.yml")
	used := metricNames(append(board, rules...))
	// TestClusterMetricsAreDocumented checks those of a cluster.
	maps.DeleteFunc(documented, func(name string, _ bool) bool { return strings.HasPrefix(name, "klogfs_cluster_") })
	delete(documented, "klogfs_bucket_reachable") // the tests of outages check it
	maps.Copy(used, documented)
	for name := range used {
		if !exported[name] {
			t.Errorf("%s is used, but isn't a metric", name)
		}
	}
	if len(used) < 20 {
		t.Errorf("only %d metrics are used", len(used))
	}
}

// TestPromtool checks the metrics, the rules and all queries of the dashboard with promtool.
func TestPromtool(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "promtool")
	for _, text := range [][]byte{scrape(t), scrapeServe(t)} {
		cmd := exec.Command("promtool", "check", "metrics")
		cmd.Stdin = bytes.NewReader(text)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("check metrics: %v\n%s", err, out)
		}
	}
	_, expressions := dashboard(t)
	var rules strings.Builder
	rules.WriteString("groups:\n- name: dashboard\n  rules:\n")
	for i, e := range expressions {
		e = strings.NewReplacer("$__rate_interval", "5m", "$instance", ".*").Replace(e)
		fmt.Fprintf(&rules, "  - record: query%d\n    expr: '%s'\n", i, e)
	}
	name := filepath.Join(t.TempDir(), "dashboard.yml")
	if err := os.WriteFile(name, []byte(rules.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "check", "rules", name, "../../../examples/prometheus-rules.yml").CombinedOutput(); err != nil {
		t.Errorf("check rules: %v\n%s", err, out)
	}
}

// TestMonitoringPage runs the commands in docs/monitoring.md.
func TestMonitoringPage(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash", "curl")
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	shell := console.NewShell(t, dir, append(os.Environ(), "no_proxy=*"),
		"localhost:9308", kafkatest.ReserveAddr(t), "kafka://broker:9092", "log")
	shell.MustRun(t, console.Load(t, "docs/monitoring.md", "klogfs top", "See a group's lag", "Find big and dead topics", "Metrics")...)
}
