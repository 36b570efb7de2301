package where

import (
	"fmt"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// TestZonedTexts checks that texts without a schema are ordered as times if both have zones, with and without gojq.
func TestZonedTexts(t *testing.T) {
	for _, c := range []struct {
		left, right string
		order       int
	}{
		{"2026-12-17T14:30:00+01:00", "2026-12-17T14:00:00Z", -1},
		{"2026-12-16T23:00:00-05:00", "2026-12-17T01:00:00Z", 1},
		{"2026-12-17T15:00:00+01:00", "2026-12-17T14:00:00.000Z", 0},
		{"2026-12-17T14:00:00.5Z", "2026-12-17T14:00:00Z", 1},
		{"2026-12-17t14:30:00+01:00", "2026-12-17 14:00:00z", -1},
		{"2026-12-17T13:30:00Z", "2026-12-17T14:00+01:00", 1},
		{"2017-01-01T00:59:60+01:00", "2017-01-01T00:00:00Z", -1},
		// These are texts.
		{"2026-12-17T14:30:00+01:00", "2026-12-17T14:00:00", 1},
		{"2026-12-17T14:30:00+01:00 or so", "2026-12-17T14:00:00Z", 1},
		{"2026-12-32T00:30:00+01:00", "2026-12-32T00:00:00Z", 1},
	} {
		r := recordWithTime(t, c.left)
		wanted := map[string]bool{"<": c.order < 0, "<=": c.order <= 0, ">": c.order > 0, ">=": c.order >= 0, "==": false}
		for op, want := range wanted {
			for _, field := range []string{".value.at", ".headers.at", "first(.value.at)", "first(.headers.at)"} {
				text := fmt.Sprintf("%s %s %q", field, op, c.right)
				if got, err := matcher(t, text).Match(t.Context(), r); got != want || err != nil {
					t.Errorf("%s for %s: %t, %v", text, c.left, got, err)
				}
			}
		}
	}
}

func recordWithTime(t *testing.T, text string) *batch.Record {
	t.Helper()
	headers := []batch.RecordHeader{{Key: []byte("at"), Value: []byte(text)}}
	b := testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1, nil, fmt.Appendf(nil, `{"at":%q}`, text), headers) })
	var recs batch.Records
	if err := new(batch.Decoder).Decode(b, &recs); err != nil {
		t.Fatal(err)
	}
	r := new(batch.Record)
	recs.Next(r)
	return r
}
