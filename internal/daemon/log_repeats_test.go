package daemon

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/test/fixture"
)

// TestRepeatedWarnings checks that a message that is repeated often takes only a few lines
// of the log, and that each copy is logged or counted.
func TestRepeatedWarnings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out fixture.Buffer
		log, err := NewLogger(&out, "info", "text")
		if err != nil {
			t.Fatal(err)
		}
		want := func(lines ...string) {
			t.Helper()
			got := strings.Split(strings.TrimSpace(out.Take()), "\n")
			if len(got) != len(lines) {
				t.Fatalf("%d lines, want %d:\n%s", len(got), len(lines), strings.Join(got, "\n"))
			}
			for i, line := range lines {
				if !strings.Contains(got[i], line) {
					t.Errorf("line %q doesn't contain %q", got[i], line)
				}
			}
		}
		for i := range 300 {
			log.With(slog.String("partition", fmt.Sprint("p-", i))).Warn("index is damaged")
		}
		log.Error("something else")
		want("partition=p-0", "partition=p-1", "partition=p-2", "something else")
		time.Sleep(minSummaryInterval + time.Second)
		want(`level=WARN msg="index is damaged (297 more, `)

		// A message every second for an hour, never at the same time as a summary.
		time.Sleep(time.Second / 2)
		for range 3600 {
			log.Warn("index is damaged")
			time.Sleep(time.Second)
		}
		want("(39 more", "(160 more", "(640 more", "(2560 more")
		FlushLog(log)
		want("(201 more")

		// After some time without it, a message is logged again.
		log.Warn("index is damaged", slog.Int("segment", 7))
		want("segment=7")
		time.Sleep(2 * maxSummaryInterval)
		log.Warn("index is damaged", slog.Int("segment", 8))
		want("segment=8")

		// Errors are counted by partition, messages with an errno by errno.
		for _, partition := range []string{"p-0", "p-1"} {
			p := log.With(slog.String("partition", partition))
			for range 5 {
				p.Error("damaged batch")
			}
		}
		want("p-0", "p-0", "p-0", "p-1", "p-1", "p-1")
		for _, errno := range []string{"invalid argument", "no space left on device"} {
			for range 5 {
				log.Warn("append", slog.String("errno", errno))
			}
		}
		want("invalid", "invalid", "invalid", "no space", "no space", "no space")
		FlushLog(log)
		summaries := out.Take()
		for _, k := range []string{`damaged batch (2 more, --log-level debug shows each)" partition=p-0`, "partition=p-1", `errno="invalid argument"`, `errno="no space left on device"`} {
			if !strings.Contains(summaries, k) {
				t.Errorf("no summary has %s:\n%s", k, summaries)
			}
		}

		// A new cause is logged, within limits.
		for i := range 2 * causesShown {
			for range 5 {
				log.Warn("configure topic", slog.Any("cause", fmt.Errorf("unknown key %d", i)))
			}
		}
		for i := range causesShown {
			if line := fmt.Sprintf("unknown key %d\"", i); !strings.Contains(out.String(), line) {
				t.Errorf("the log doesn't have %s", line)
			}
		}
		if n := strings.Count(out.Take(), "\n"); n != causesShown+2 { // the first cause is shown three times
			t.Errorf("%d lines for %d causes", n, 2*causesShown)
		}
		FlushLog(log)
		want("(88 more")

		for range 300 {
			log.Info("topic created") // messages of level info are never omitted
		}
		if n := strings.Count(out.Take(), "topic created"); n != 300 {
			t.Errorf("%d of 300 messages are in the log", n)
		}
		FlushLog(log)
	})
}

// TestDebugShowsEachWarning checks that --log-level debug logs each copy of a warning.
func TestDebugShowsEachWarning(t *testing.T) {
	var out bytes.Buffer
	log, err := NewLogger(&out, "debug", "json")
	if err != nil {
		t.Fatal(err)
	}
	for range 300 {
		log.Warn("index is damaged")
	}
	FlushLog(log)
	if n := strings.Count(out.String(), "index is damaged"); n != 300 {
		t.Errorf("%d of 300 warnings", n)
	}
}
