package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

func TestQuick(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	damage := func(opts Options) (string, Summary) {
		var found []string
		opts.Found = func(f Finding) {
			if f.Damage && !f.Derived() {
				found = append(found, f.TopicPartition)
			}
		}
		summary, err := Run(t.Context(), []string{dir}, opts)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(found, " "), summary
	}
	if found, summary := damage(Options{Quick: true}); found != "" || summary.Records > 0 {
		t.Errorf("without damage: found %q, and read %d records", found, summary.Records)
	}
	for partition, change := range map[string]func(segments []string){
		"codec-none-0": func(segments []string) { os.Remove(segments[1]) },
		"codec-lz4-0": func(segments []string) {
			fixture.EditFile(t, segments[0], func(b []byte) []byte { return b[:len(b)-1] })
		},
		"codec-gzip-0": func(segments []string) {
			fixture.EditFile(t, segments[0], func(b []byte) []byte { return fixture.Flip(len(b) - 1)(b) })
		},
	} {
		segments, _ := filepath.Glob(filepath.Join(dir, partition, "*.log"))
		change(segments)
		found, _ := damage(Options{Quick: true, Topics: func(topic string) bool { return topic+"-0" == partition }})
		if found == "" || strings.Trim(strings.ReplaceAll(found, partition, ""), " ") != "" {
			t.Errorf("found damage in %q, want only in %s", found, partition)
		}
	}
}
