package where

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

func checkStopped(t *testing.T, reasons map[string]string) {
	t.Helper()
	for text, want := range reasons {
		_, err := matcher(t, text).Match(t.Context(), &batch.Record{Value: []byte("1")})
		if !errors.Is(err, ErrEndless) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestHugeValues(t *testing.T) {
	checkStopped(t, map[string]string{
		`"x" * 1e10`:                                          "a value of more than",
		`try (1e9 * "x") catch true`:                          "a value of more than",
		`[] | .[1e8] = 1 | length`:                            "a value of more than",
		`[] | setpath([1e8]; 1)`:                              "a value of more than",
		`2 | until(false; . * .)`:                             "bits",
		`reduce range(99) as $i ("x" * 999; [., .]) | tojson`: "a value of more than",
		`reduce range(20000) as $i (1; [.]) | . == .`:         "levels deep",
	})
}

func TestEndlessExpressions(t *testing.T) {
	fixture.Long(t)
	checkStopped(t, map[string]string{
		`def f: f; f`:                 "",
		`[repeat(1)]`:                 "",
		`def f: 1 + f; f`:             "",
		`"x" | until(false; . + .)`:   "",
		`"x" | until(false; tojson)?`: "",
	})
}

func TestOutputsAfterTheResultDoNotMatter(t *testing.T) {
	for _, text := range []string{`repeat(1)`, `true, (def f: f; f)`, `true, "x" * 1e10`} {
		m := matcher(t, text)
		for range 1000 {
			if matches, err := m.Match(t.Context(), new(batch.Record)); !matches || err != nil {
				t.Fatalf("%s: got %t and %v", text, matches, err)
			}
		}
	}
}

func TestLargeRecord(t *testing.T) {
	fixture.Long(t)
	r := &batch.Record{Value: []byte("[" + strings.Repeat(`{"a":1},`, 300_000) + "2]")}
	text := `.value | ([tostream] | length) > 600000 and (sort | tojson | explode | length) > 2400000`
	if matches, err := matcher(t, text).Match(t.Context(), r); !matches {
		t.Error(err)
	}
}

// hoarder is a context that allocates memory while an expression runs, as other goroutines may.
type hoarder struct {
	context.Context
	calls int
	hoard []byte
}

func (h *hoarder) Err() error {
	h.calls++
	if h.calls == 2 {
		h.hoard = make([]byte, 4*leastMemory)
	}
	return nil
}

func TestMemoryOfOthersStopsNothing(t *testing.T) {
	ctx := &hoarder{Context: t.Context()}
	if matches, err := matcher(t, `last(range(300000)) > 0`).Match(ctx, new(batch.Record)); !matches {
		t.Error(err)
	}
	runtime.KeepAlive(ctx)
}

func TestCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, text := range []string{`def f: f; f`, `reduce range(99) as $i (1; [., .]) | . == .`} {
		if _, err := matcher(t, text).Match(ctx, new(batch.Record)); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
