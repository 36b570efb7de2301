package e2e

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
)

// dirEntry is an entry that getdents(2) has returned. After a seek to its position, getdents
// returns the entries after it.
type dirEntry struct {
	name     string
	position int64
}

// readDir reads an open directory to its end, size bytes at a time.
func readDir(t *testing.T, fd, size int) []dirEntry {
	t.Helper()
	var all []dirEntry
	for buf := make([]byte, size); ; {
		n, err := unix.Getdents(fd, buf)
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			return all
		}
		for b := buf[:n]; len(b) > 0; { // struct linux_dirent64
			length := binary.NativeEndian.Uint16(b[16:])
			name, _, _ := bytes.Cut(b[19:length], []byte{0})
			all = append(all, dirEntry{string(name), int64(binary.NativeEndian.Uint64(b[8:]))})
			b = b[length:]
		}
	}
}

func seekDir(t *testing.T, fd int, position int64) {
	t.Helper()
	if _, err := unix.Seek(fd, position, unix.SEEK_SET); err != nil {
		t.Fatal(err)
	}
}

// TestSeekInDirectories checks that all kinds of directories can be read again, from the start and
// from the position of any entry.
func TestSeekInDirectories(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "store"), point)
	mustRun(t, point, `
		klogfs topic create --mount . --topic t --partitions 3 --config cleanup.policy=compact
		seq 1000 | sed 's/.*/key&	value/' > topics/t/write.tsv
		mkdir plain-0; seq 3000 > plain-0/write
		echo 5 > groups/g/plain-0/offset; echo 1 > groups/g/t-0/offset`)
	for _, tc := range []struct {
		name string
		want int // number of entries, or −1 for any number above 0
	}{
		{".", -1},
		{"topics", 3},
		{"topics/t", -1},
		{"topics/t/keys", 1000},
		{"plain-0", -1},
		{"plain-0/offset", 1003},
		{"plain-0/time", 0},
		{"raw", -1},
		{"raw/plain-0", -1},
		{"groups", 1},
		{"groups/g", 5},
		{"groups/g/plain-0", 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fd, err := unix.Open(filepath.Join(point, tc.name), unix.O_RDONLY|unix.O_DIRECTORY, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer unix.Close(fd)
			for _, size := range []int{4 << 10, 32 << 10} {
				seekDir(t, fd, 0)
				all := readDir(t, fd, size)
				if tc.want >= 0 && len(all) != tc.want || tc.want < 0 && len(all) == 0 {
					t.Fatalf("%d entries, want %d", len(all), tc.want)
				}
				seekDir(t, fd, 0)
				if again := readDir(t, fd, size); !slices.Equal(again, all) {
					t.Fatalf("the second read from the start returned %d entries, not the same %d", len(again), len(all))
				}
				for i := 0; i < len(all); i += 1 + len(all)/50 {
					seekDir(t, fd, all[i].position)
					if rest := readDir(t, fd, size); !slices.Equal(rest, all[i+1:]) {
						t.Fatalf("after entry %d of %d, %s, the read returned %d entries", i, len(all), all[i].name, len(rest))
					}
				}
			}
		})
	}

	// After a seek to the last entry, all reads return nothing.
	first, err := unix.Open(filepath.Join(point, "plain-0"), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		t.Fatal(err)
	}
	all := readDir(t, first, 4<<10)
	unix.Close(first)
	second, err := unix.Open(filepath.Join(point, "plain-0"), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		t.Fatal(err)
	}
	seekDir(t, second, all[len(all)-1].position)
	for range 2 {
		if n := len(readDir(t, second, 4<<10)); n != 0 {
			t.Errorf("%d entries after the last one", n)
		}
	}
	unix.Close(second)

	// A second read from the start also returns the entries that were created after the first one,
	// even if the directory was empty then.
	for _, change := range []struct{ dir, command string }{{".", "mkdir new-0"}, {"new-0/offset", "echo a > new-0/write"}} {
		fd, err := unix.Open(filepath.Join(point, change.dir), unix.O_RDONLY|unix.O_DIRECTORY, 0)
		if err != nil {
			t.Fatal(err)
		}
		before := len(readDir(t, fd, 4<<10))
		mustRun(t, point, change.command)
		seekDir(t, fd, 0)
		if after := len(readDir(t, fd, 4<<10)); after <= before {
			t.Errorf("%s had %d entries, and %d after %s", change.dir, before, after, change.command)
		}
		unix.Close(fd)
	}

	mustRun(t, point, `
		for d in . topics/t/keys plain-0/offset groups/g; do [ "$(find $d -maxdepth 1 | tail -n +2 | wc -l)" = "$(ls $d | wc -l)" ]; done
		rm -r topics/t/keys/* groups/g; [ -z "$(ls topics/t/keys)" ]; [ -z "$(ls groups)" ]`)
	mustRun(t, dir, "klogfs umount mnt")
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
}
