package layout

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
)

func TestMarker(t *testing.T) {
	want := &StoreMetadata{Version: MarkerVersion, Topics: map[string]Topic{
		"orders": {ID: NewUUID(), Partitions: 2, Dirs: []string{"a", "b"}, Config: map[string]string{"segment.bytes": "100"}},
		"old":    {ID: NewUUID(), Deleting: true},
	}}
	file, err := want.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseStoreMetadata(file)
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}
	for file, want := range map[string]string{
		``:                                  "parse klogfs.json",
		`{"version":2}`:                     "version 2",
		`{"version":1,"topics":{"a/b":{}}}`: "invalid topic name",
		`{"version":1,"topics":{"a":{"partitions":-1}}}`:                   "a has -1 partitions",
		`{"version":1,"topics":{"a":{"partitions":1,"dirs":["a","b"]}}}`:   "a has 1 partitions in 2 directories",
		`{"version":1,"topics":{"a":{"partitions":2000000}}}`:              "a has 2000000 partitions",
		`{"version":1,"topics":{"a":{"config":{"segment.bytes":"many"}}}}`: "segment.bytes: \"many\" is not a whole number",
	} {
		if _, err := ParseStoreMetadata([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
	bad := Topic{Partitions: 1, Removing: -1}
	if err := bad.check("a"); !errors.Is(err, config.ErrInvalidConfig) {
		t.Error(err)
	}
}

func TestUUID(t *testing.T) {
	for range 1000 {
		id := NewUUID()
		if len(id) != 22 || id[0] == '-' || FormatUUID(ParseUUID(id)) != id {
			t.Fatal(id)
		}
	}
	for _, s := range []string{"", "short", strings.Repeat("x", 23), strings.Repeat("+", 22)} {
		if id := ParseUUID(s); id != [16]byte{} {
			t.Errorf("%q is %x", s, id)
		}
	}
}

func TestWriteMetaProperties(t *testing.T) {
	for before, want := range map[string]string{
		"":                       "directory.id=d\n",
		"version=1\nnode.id=7\n": "version=1\nnode.id=7\ndirectory.id=d\n",
		"version=1\nnode.id=7":   "version=1\nnode.id=7\ndirectory.id=d\n",
	} {
		d := memdisk.New()
		check(t, WriteFile(d, "/meta.properties", []byte(before), true), WriteMetaProperties(d, "/", "d"))
		if got, err := ReadFile(d, "/meta.properties"); err != nil || string(got) != want {
			t.Errorf("%q becomes %q, %v", before, got, err)
		}
	}
	d := memdisk.New()
	check(t, WriteMetaProperties(d, "/", "d"))
	got, err := ReadFile(d, "/meta.properties")
	if err != nil || !strings.Contains(string(got), "\nversion=1\ncluster.id=") || !strings.HasSuffix(string(got), "\ndirectory.id=d\n") {
		t.Errorf("%q, %v", got, err)
	}
}

func TestTopicRecordWithout(t *testing.T) {
	topic := Topic{Partitions: 5}
	if topic.DeletionPending() || topic.IsDeleting(4) {
		t.Error("nothing is being deleted")
	}
	for _, tc := range []struct {
		from       int32
		partitions int32
		deletes    [7]bool
	}{
		{0, 5, [7]bool{true, true, true, true, true, true, true}},
		{3, 3, [7]bool{3: true, 4: true}},
	} {
		got := topic.WithDeletion(tc.from, []string{"dir"})
		if got.Partitions != tc.partitions || !got.DeletionPending() || len(got.DeletingDirs) != 1 {
			t.Errorf("from partition %d: %+v", tc.from, got)
		}
		for partition, want := range tc.deletes {
			if got.IsDeleting(int32(partition)) != want {
				t.Errorf("from partition %d: partition %d is deleted: %t", tc.from, partition, !want)
			}
		}
	}
}

// TestMarkerChanges checks that later lines of a marker file change the topics, and that only a last line
// that was written in part is ignored.
func TestMarkerChanges(t *testing.T) {
	first, err := (&StoreMetadata{Version: MarkerVersion, Topics: map[string]Topic{"kept": {Partitions: 1}, "gone": {Partitions: 1}}}).Encode()
	added, err1 := EncodeChanges(map[string]*Topic{"added": {Partitions: 2, Config: map[string]string{"segment.bytes": "100"}}})
	grown, err2 := EncodeChanges(map[string]*Topic{"added": {Partitions: 3}})
	deleted, err3 := EncodeChanges(map[string]*Topic{"gone": nil})
	check(t, err, err1, err2, err3)

	whole := slices.Concat(first, added, deleted)
	got, err := ParseStoreMetadata(slices.Concat(whole, grown))
	want := map[string]Topic{"kept": {Partitions: 1}, "added": {Partitions: 3}}
	if diff := cmp.Diff(want, got.Topics); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}

	want["added"] = Topic{Partitions: 2, Config: map[string]string{"segment.bytes": "100"}}
	for n := range grown {
		zeros := make([]byte, n)
		for what, end := range map[string][]byte{
			"cut off": grown[:n], "begins with zeros": slices.Concat(zeros, grown[n:]), "ends with zeros": slices.Concat(grown[:n], make([]byte, len(grown)-n)),
		} {
			got, err := ParseStoreMetadata(slices.Concat(whole, end))
			if complete := what == "begins with zeros" && n == 0 || what != "begins with zeros" && n == len(grown)-1; complete {
				continue // at most the newline is missing
			}
			if err != nil || cmp.Diff(want, got.Topics) != "" {
				t.Fatalf("%s at %d: %v, %v", what, n, got, err)
			}
		}
	}
	for _, damaged := range [][]byte{slices.Concat(first, []byte("{x\n")), slices.Concat(first, []byte("{\n"), added), slices.Concat(first, []byte("]\n"))} {
		if _, err := ParseStoreMetadata(damaged); err == nil {
			t.Errorf("%s was accepted", damaged)
		}
	}
}
