package where

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/itchyny/gojq"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// checkStopped lifts the limit of time, because it depends on the machine whether that would come first.
func checkStopped(t *testing.T, steps int64, reason string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		m := matcher(t, text)
		m.evaluator.budget.shared.steps = steps
		m.evaluator.budget.shared.time = time.Hour
		_, err := m.Match(t.Context(), &batch.Record{Value: []byte("1")})
		if !errors.Is(err, ErrEndless) || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: got %v, want %q", text, err, reason)
		}
	}
}

func TestHugeValues(t *testing.T) {
	checkStopped(t, leastSteps, "a value of more than",
		`"x" * 1e10`, `try (1e9 * "x") catch true`, `[] | .[1e8] = 1 | length`, `[] | setpath([1e8]; 1)`, `null | getpath([1e8]) |= 1`,
		`null | pick(.[1e8])`, `fromstream([[1e8], 1])`, `[range(1e3) | ""] | join("x" * 1e6)`, `[[range(1e4)], (range(1e4) | [])] | transpose`,
		`("y" * 1e6) as $y | "x" * 1e3 | gsub("x"; $y)`)
	for _, last := range []string{
		`tojson`, `"\(.)"`, `@base64`, `@base64d`, `@uri "\(.)"`, `@html`, `@sh`, `format("json")`, `join("")`, `error`, `{a: .} | halt_error`, `error(.)`,
		`@text`, `@json[:1]`, `@base32`, `{"\(.)": 1}`, `. as $v | {} | ."\($v)"`,
	} {
		checkStopped(t, leastSteps, "a value of more than", `reduce range(99) as $i ("x" * 99999; [., .]) | `+last)
	}
	checkStopped(t, leastSteps, "take apart a string", `"x" * 1e7 | scan(".")`, `"x" * 1e7 | explode`, `"x" * 1e7 / ""`)
	checkStopped(t, leastSteps, "bits", `2 | until(false; . * .)`)
	checkStopped(t, leastSteps, "levels deep", `reduce range(20000) as $i (1; [.]) | . == .`)
}

func TestEndlessLoops(t *testing.T) {
	checkStopped(t, 1e6, "no result after 1 million steps",
		`def f: f; f`, `repeat(false)`, `try last(repeat(1)) catch true`, `reduce range(99) as $i (1; [., .]) | [.][[.]]`)
}

func TestEndlessGrowth(t *testing.T) {
	fixture.Long(t)
	checkStopped(t, leastSteps, "needs more than 64 MiB of memory", `[repeat(1)]`, `def f: 1 + f; f`)
	// Either the next string is too large, or those so far are.
	checkStopped(t, leastSteps, " MiB", `"x" | until(false; . + .)`, `"x" | until(false; tojson)?`, `"x" | until(false; @base64)`)
}

func TestLimitOfTime(t *testing.T) {
	m := matcher(t, `def f: f; f`)
	m.evaluator.budget.shared.steps = 1e18
	m.evaluator.budget.shared.time = time.Millisecond
	_, err := m.Match(t.Context(), new(batch.Record))
	if !errors.Is(err, ErrEndless) || !strings.Contains(err.Error(), " seconds") {
		t.Error(err)
	}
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
	m := matcher(t, text)
	m.evaluator.budget.shared.time = time.Hour
	if matches, err := m.Match(t.Context(), r); !matches {
		t.Error(err)
	}
}

func TestComputedPatternsAreNotKept(t *testing.T) {
	for text, isKept := range map[string]bool{`.offset as $o | "0" | test("^\($o)")`: false, `.offset | tostring | test("0")`: true} {
		m := matcher(t, text)
		codes := map[*gojq.Code]bool{}
		for range testsPerCode + 1 {
			if matches, err := m.Match(t.Context(), new(batch.Record)); !matches {
				t.Fatal(text, err)
			}
			codes[m.evaluator.programs[0].code] = true
		}
		if (len(codes) == 1) != isKept {
			t.Errorf("%s was compiled %d times", text, len(codes))
		}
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
