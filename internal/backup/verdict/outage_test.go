package verdict

import (
	"strings"
	"testing"
	"time"

	"klogfs/internal/source/status"
)

// An outage excuses only a backup that had everything when the outage began.
func TestEndsWithOutage(t *testing.T) {
	since := time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		summary status.Summary
		other   ProblemKind
		want    bool
		text    string
	}{
		"running":      {status.Summary{UpToDate: since, Running: true}, Old, true, "the cluster has been unreachable since"},
		"stopped":      {status.Summary{UpToDate: since}, NotCompared, true, "the cluster was unreachable from"},
		"differs":      {status.Summary{UpToDate: since}, Differs, false, "the cluster was"},
		"lagging":      {status.Summary{UpToDate: since, Lag: status.Lag{Records: 1}}, Old, false, "incomplete: "},
		"old before":   {status.Summary{UpToDate: since.Add(-time.Hour)}, Old, false, "incomplete: "},
		"never caught": {status.Summary{}, Old, false, "incomplete: "},
	} {
		c.summary.Outage = &status.Outage{Since: since}
		f := findings{Problems: []Problem{outageProblem(&c.summary), {Kind: c.other}}}
		if got, text := f.EndsWithOutage(), f.Problems[0].String(); got != c.want || !strings.HasPrefix(text, c.text) {
			t.Errorf("%s: got %v, and %q", name, got, text)
		}
	}
}
