package logstore_test

import (
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

func TestOnlySomeTopics(t *testing.T) {
	dir, isWanted := t.TempDir(), func(name string) bool { return strings.HasPrefix(name, "a") }
	names := func(s *logstore.Store) (all []string) {
		for _, p := range s.Partitions() {
			all = append(all, p.Name())
		}
		return all
	}
	first := teststore.Open(t, dir, logstore.Options{})
	teststore.NewTopic(t, first, "a1", nil)
	teststore.NewTopic(t, first, "b1", nil)
	teststore.Close(t, first)

	writer := teststore.Open(t, dir, logstore.Options{Topics: isWanted})
	if got := names(writer); !slices.Equal(got, []string{"a1-0", "b1-0"}) {
		t.Errorf("a store that writes has %v", got)
	}
	reader := teststore.Open(t, dir, logstore.Options{ReadOnly: true, Topics: isWanted})
	if got := names(reader); !slices.Equal(got, []string{"a1-0"}) {
		t.Errorf("a store that reads has %v", got)
	}
	teststore.NewTopic(t, writer, "b2", nil)
	teststore.NewTopic(t, writer, "a2", nil)
	fixture.Eventually(t, func() bool { return slices.Equal(names(reader), []string{"a1-0", "a2-0"}) })
}
