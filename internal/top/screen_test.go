package top

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/google/go-cmp/cmp"

	"klogfs/internal/source/activity"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/partition"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".txt")
	if *update {
		fixture.WriteFile(t, path, []byte(got))
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs, -update rewrites it (-want +got):\n%s", path, diff)
	}
}

func withOrders() *scripted {
	s := unchanged()
	s.records = map[string][]activity.Record{}
	for i := range int64(9) {
		name, value := fmt.Sprint("orders-", i%3), fmt.Appendf(nil, `{"id":%d,"item":"café","qty":%d}`, 7040-i, i%4+1)
		s.records[name] = append(s.records[name], activity.Record{
			Offset: find(shop(69), "orders", int32(i%3)).End - 1 - i/3, Timestamp: started.UnixMilli() + 138_000 - 300*i,
			Key: fmt.Appendf(nil, "user-%d", 17*i+40), Value: value, ValueBytes: int64(len(value)),
		})
	}
	return s
}

// troubled is the directory of a mirror with a partition in each state.
func troubled() *scripted {
	return changed(func(_ int, s *activity.Sample) {
		s.Kind, s.Mounted, s.Cleaner = activity.Mirror, false, nil
		s.Mirror = &status.Summary{Running: true, Lag: status.Lag{Records: 1500, Seconds: 3.2}}
		for i := range s.Partitions {
			s.Partitions[i].Mirror = &status.Partition{Lag: status.Lag{Records: 100, Seconds: 3.2}}
		}
		*find(s, "audit", 0) = activity.Partition{Topic: "audit", End: -1, Bytes: -1, AddedBytes: -1, Recovery: &partition.Progress{Bytes: 1 << 20, Total: 9 << 20}}
		find(s, "app-logs", 1).CorruptBatches = 2
		find(s, "app-logs", 2).Offline = "input/output error"
		find(s, "app-logs", 3).Mirror.Error = "no leader"
		find(s, "user-profiles", 0).Uncleanable = "no space left on device"
	})
}

func served() *scripted {
	return changed(func(_ int, s *activity.Sample) {
		endpoint := activity.Served{
			Endpoint: activity.Endpoint{Connections: 12, SentBytes: 3 << 30, Groups: []activity.Group{{Name: "billing"}}},
			Damaged:  map[string]int{"orders-1": 1},
		}
		s.Mounted, s.Cleaner = false, nil
		endpoint.AddTo(s)
	})
}

// hostile has control characters wherever a source can put them.
func hostile() *scripted {
	const evil = "\x1b]0;x\a\x1b[2J\r\n\u009b\u202e\xff日本"
	s := changed(func(_ int, s *activity.Sample) {
		s.Problems, s.Partitions = []string{evil}, s.Partitions[:1]
		p := &s.Partitions[0]
		p.Topic, p.Offline, p.Commits = "t"+evil, evil, []activity.Commit{{Group: evil}}
	})
	s.records = map[string][]activity.Record{"t" + evil + "-0": {
		{Offset: 4, Timestamp: -1, Key: []byte(evil), Value: []byte(evil)},
		{Offset: 3, Timestamp: 1, Key: []byte{}},
		{Offset: 2, Timestamp: 1 << 62, Value: bytes.Repeat([]byte{0}, activity.MaxPreview), ValueBytes: 1 << 20},
		{Offset: 1, Error: evil},
	}}
	return s
}

func TestScreens(t *testing.T) {
	empty := changed(func(_ int, s *activity.Sample) { s.Partitions, s.Cleaner = nil, nil })
	for name, d := range map[string]*display{
		"topics":           newDisplay(t, unchanged(), Options{}, 80, 17).refresh(70).press("down down right"),
		"details":          newDisplay(t, withOrders(), Options{Filter: "orders"}, 80, 19).refresh(70).press("enter"),
		"first":            newDisplay(t, unchanged(), Options{}, 80, 14).refresh(1),
		"wide":             newDisplay(t, unchanged(), Options{Partitions: true, Sort: byLag}, 140, 16).refresh(70).press("pgdown"),
		"tiny":             newDisplay(t, unchanged(), Options{Sort: bySize}, 36, 7).refresh(70),
		"ascii":            newDisplay(t, unchanged(), Options{ASCII: true}, 80, 14).refresh(70),
		"help":             newDisplay(t, unchanged(), Options{}, 80, 20).refresh(1).press("?"),
		"empty":            newDisplay(t, empty, Options{}, 80, 12).refresh(2),
		"no_match":         newDisplay(t, unchanged(), Options{}, 80, 12).refresh(2).press("/ q"),
		"troubled":         newDisplay(t, troubled(), Options{}, 120, 14).refresh(70),
		"troubled_details": newDisplay(t, troubled(), Options{Filter: "app"}, 80, 18).refresh(70).press("enter"),
		"served":           newDisplay(t, served(), Options{}, 100, 13).refresh(2),
		"hostile":          newDisplay(t, hostile(), Options{}, 120, 22).refresh(2).press("enter"),
	} {
		t.Run(name, func(t *testing.T) { checkGolden(t, name, d.text()) })
	}
}

// A mirror that doesn't run can't know how many records it lacks.
func TestStoppedMirror(t *testing.T) {
	stopped := changed(func(_ int, s *activity.Sample) { s.Kind, s.Mirror = activity.Mirror, &status.Summary{} })
	text := newDisplay(t, stopped, Options{}, 200, 14).refresh(2).text()
	if !strings.Contains(text, "the mirror is not running") || strings.Contains(text, "mirror lag") {
		t.Error(text)
	}
}

// TestScreenInDocs checks that docs/monitoring.md shows a golden screen.
func TestScreenInDocs(t *testing.T) {
	page, err1 := os.ReadFile(filepath.Join(fixture.Root(t), "docs", "monitoring.md"))
	screen, err2 := os.ReadFile("testdata/topics.txt")
	if err := errors.Join(err1, err2); err != nil || !strings.Contains(string(page), "```text\n"+string(screen)+"```\n") {
		t.Errorf("docs/monitoring.md has no text block that is equal to testdata/topics.txt: %v", err)
	}
}

// TestEverySize checks that each page fits any terminal, and sends it nothing but text and styles.
func TestEverySize(t *testing.T) {
	for _, source := range []func() *scripted{withOrders, troubled, hostile} {
		for _, keys := range []string{"", "end right", "down down enter", "?", "/ 日"} {
			for _, ascii := range []bool{false, true} {
				d := newDisplay(t, source(), Options{ASCII: ascii}, 80, 24).refresh(3).press(keys)
				for _, width := range []int{0, 1, 2, 3, 9, 18, 23, 31, 47, 79, 80, 300} {
					for _, height := range []int{1, 2, 4, 6, 12, 40} {
						d.send(tea.WindowSizeMsg{Width: width, Height: height})
						d.checkFits()
					}
				}
			}
		}
	}
}

var styleSequence = regexp.MustCompile("\x1b\\[[0-9;]*m")

func (d *display) checkFits() {
	d.t.Helper()
	lines := strings.Split(styleSequence.ReplaceAllString(d.View().Content, ""), "\n")
	if len(lines) != d.height {
		d.t.Fatalf("%d lines for a height of %d", len(lines), d.height)
	}
	forbidden := func(r rune) bool { return !unicode.IsPrint(r) || d.opts.ASCII && r > unicode.MaxASCII }
	for _, line := range lines {
		if ansi.StringWidth(line) > d.width || !utf8.ValidString(line) || strings.ContainsFunc(line, forbidden) {
			d.t.Fatalf("%dx%d, ASCII %v: line %q", d.width, d.height, d.opts.ASCII, line)
		}
	}
}

func TestShortFigures(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.01: "<0.1", 0.5: "0.5", 7.02: "7", 9.96: "10", 999.4: "999", 999.6: "1.0k", 12_345: "12k", 999_999: "1.0M", 9e18: "9.0E"} {
		if got := shortCount(v); got != want {
			t.Errorf("shortCount(%v) = %q, want %q", v, got, want)
		}
	}
	for v, want := range map[float64]string{0.4: "0", 999: "999", 1000: "1.0K", 1536: "1.5K", 10 << 30: "10G"} {
		if got := shortBytes(v); got != want {
			t.Errorf("shortBytes(%v) = %q, want %q", v, got, want)
		}
	}
}

func TestIsUTF8(t *testing.T) {
	for _, test := range []struct {
		env  map[string]string
		want bool
	}{
		{nil, false},
		{map[string]string{"LANG": "en_US.UTF-8"}, true},
		{map[string]string{"LANG": "C", "LC_CTYPE": "de_DE.utf8"}, true},
		{map[string]string{"LANG": "en_US.UTF-8", "LC_ALL": "C"}, false},
		{map[string]string{"LANG": "de_DE.ISO-8859-1"}, false},
	} {
		if got := IsUTF8(func(name string) string { return test.env[name] }); got != test.want {
			t.Errorf("IsUTF8 with %v = %v", test.env, got)
		}
	}
}
