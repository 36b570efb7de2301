package lasting

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// Only the beginning, a new cause and the end of a problem are logged.
func TestReport(t *testing.T) {
	var out fixture.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	var c Tracker
	for _, step := range []struct {
		cause error
		want  string // part of the logged line, or empty for none
	}{
		{nil, ""},
		{errors.New("full"), "level=WARN msg=problem cause=full"},
		{errors.New("full"), ""},
		{errors.New("broken"), "level=WARN msg=problem cause=broken"},
		{nil, `level=INFO msg="resolved: problem"`},
		{nil, ""},
	} {
		c.Report(log, slog.LevelWarn, "problem", step.cause)
		if got := out.Take(); !strings.Contains(got, step.want) || step.want == "" && got != "" {
			t.Errorf("with the cause %v, %q is logged, want %q", step.cause, got, step.want)
		}
	}
}
