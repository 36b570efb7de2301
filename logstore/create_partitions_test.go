package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// After a kill or a power failure at any step, a topic has all of its new partitions and its configuration, or nothing of
// them. Readers see the same before the store is opened again. This holds for a new topic and for one that grows, as with
// klogfs topic create and alter --partitions.
func TestCreationIsAtomic(t *testing.T) {
	settings := map[string]string{"retention.ms": "-1"}
	create := func(n int32) func(*logstore.Store) error {
		return func(s *logstore.Store) error { return s.CreateTopic("t", n, settings) }
	}
	for name, c := range map[string]struct {
		before, change func(*logstore.Store) error
		states         []string
	}{
		"new topic":     {func(*logstore.Store) error { return nil }, create(5), []string{"0 map[]", "5 map[retention.ms:-1]"}},
		"one partition": {func(*logstore.Store) error { return nil }, create(1), []string{"0 map[]", "1 map[retention.ms:-1]"}},
		"growth":        {create(2), func(s *logstore.Store) error { return s.GrowTopic("t", 6) }, []string{"2 map[retention.ms:-1]", "6 map[retention.ms:-1]"}},
	} {
		t.Run(name, func(t *testing.T) {
			seen, rng := map[string]bool{}, fixture.Rand(1)
			for step, done := 0, false; !done; step++ {
				d := memdisk.New()
				s := teststore.Open(t, "/logs", teststore.WithoutTimers(logstore.Options{Disk: d}))
				if err := c.before(s); err != nil {
					t.Fatal(err)
				}
				// From the step on, nothing reaches the disk.
				last := d.Ops() + step/2
				d.Fail(func(op memdisk.Op) error {
					if op.Number > last {
						return errors.New("killed")
					}
					return nil
				})
				done = c.change(s) == nil && step%2 == 1
				after := d.Kill()
				if step%2 == 1 {
					after = after.Crash(rng)
				}
				d.Fail(nil)
				found, err := check.Run(t.Context(), []string{"/logs"}, check.Options{Disk: after})
				if err != nil || found.Damage > 0 || !slices.ContainsFunc(c.states, func(s string) bool { return strings.HasPrefix(s, fmt.Sprint(found.Partitions)) }) {
					t.Fatalf("step %d: check found %+v, %v", step/2, found, err)
				}
				for _, readOnly := range []bool{true, false} {
					s := teststore.Open(t, "/logs", logstore.Options{Disk: after, ReadOnly: readOnly})
					topic, _ := s.Topic("t") // a missing one has no partitions
					state := fmt.Sprint(len(topic.Partitions), topic.Config)
					if seen[state] = true; !slices.Contains(c.states, state) {
						t.Fatalf("step %d, read-only %v: partitions and configuration are %s", step/2, readOnly, state)
					}
					teststore.Close(t, s)
				}
			}
			if len(seen) != 2 {
				t.Errorf("saw only %v", seen)
			}
		})
	}
}

// A backup has copied the marker file while a topic was being created, and the logs later.
func TestOutdatedAnnouncementKeepsRecords(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	if err := s.CreateTopic("t", 3, nil); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.Partition(t, s, "t-1"), "kept")
	id := s.Topics()[0].ID
	teststore.Close(t, s)
	marker := fmt.Appendf(nil, `{"version":1,"topics":{"t":{"id":%q,"partitions":0,"creating":3}}}`+"\n", id)
	if err := os.WriteFile(filepath.Join(dir, layout.MarkerFile), marker, 0o600); err != nil {
		t.Fatal(err)
	}
	s = teststore.Open(t, dir, logstore.Options{})
	if got := teststore.Value(t, teststore.Partition(t, s, "t-1"), 0); got != "kept" || len(s.Partitions()) != 3 {
		t.Errorf("%d partitions, and the record is %q", len(s.Partitions()), got)
	}
}

func TestTooManyPartitions(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	teststore.NewTopic(t, s, "t", nil)
	for _, err := range []error{s.CreateTopic("u", 100_001, nil), s.GrowTopic("t", 100_001), s.GrowTopic("t", 1<<31-1)} {
		if !errors.Is(err, config.ErrInvalidConfig) {
			t.Errorf("got %v", err)
		}
	}
}
