package restore_test

import (
	"strings"
	"testing"

	"klogfs/internal/backup/restore"
	"klogfs/internal/test/teststore"
)

func TestRename(t *testing.T) {
	t.Parallel()
	s := newSource(t, "a-0", "b-0", "c.d-0", "__consumer_offsets-0")
	s.count("a-0", 4)
	s.count("b-0", 2)
	s.commit(1, noProducer, "g", "a-0", 3)
	backup := s.closed()

	store := run(t, backup, restore.Options{Rename: map[string]string{"a": "b", "b": "a"}}).open()
	if got := values(t, store, "a-0") + ", " + values(t, store, "b-0") + ", " + teststore.Committed(t, store); got != "1 2, 1 2 3 4, g b-0 3" {
		t.Errorf("got %q", got)
	}
	for rename, want := range map[[2]string]string{
		{"a", "b"}: "a and b would both be restored as b: ", {"a", "c_d"}: "dots from underscores", {"x", "y"}: "the backup has no topic x",
		{"a", "a/b"}: "invalid topic", {"a", "__consumer_offsets"}: "internal topics can't be renamed",
	} {
		if r := try(t, backup, restore.Options{Rename: map[string]string{rename[0]: rename[1]}}); r.err == nil || !strings.Contains(r.err.Error(), want) {
			t.Errorf("%v: got %v, want %q", rename, r.err, want)
		}
	}
}
