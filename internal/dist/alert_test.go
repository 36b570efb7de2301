package dist

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"klogfs/internal/test/fixture"
)

// alertTest is a test for promtool with an expression. The first series has one good backup, at the start. The second
// case has none at all.
const alertTest = `
tests:
  - interval: 1m
    input_series: [{series: 'push_time_seconds{job="backup"}', values: 0x1700}]
    promql_expr_test:
      - {expr: '%[1]s', eval_time: 25h, exp_samples: []}
      - {expr: '%[1]s', eval_time: 27h, exp_samples: [{labels: '{}', value: 1}]}
  - promql_expr_test:
      - {expr: '%[1]s', eval_time: 0m, exp_samples: [{labels: '{}', value: 1}]}
`

// TestAlertOfTimer checks that the alert in docs/service.md fires if the last good backup is old, or if there was none.
func TestAlertOfTimer(t *testing.T) {
	fixture.Require(t, "promtool")
	page := host(t, fixture.Root(t), "cat docs/service.md")
	expression := regexp.MustCompile(`(?m)^absent\(.*$`).FindString(page)
	name := filepath.Join(t.TempDir(), "test.yml")
	fixture.WriteFile(t, name, fmt.Appendf(nil, alertTest, expression))
	host(t, "", `promtool test rules "$0"`, name)
}
