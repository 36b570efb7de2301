package e2e

import (
	"bytes"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
)

// openedFile is an open file with its original content.
type openedFile struct {
	fd     int
	want   []byte // the content when the file was opened
	mapped []byte // the mapping that was created then
}

func openMapped(t *testing.T, path string) *openedFile {
	t.Helper()
	fd, err := unix.Open(path, unix.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	want := make([]byte, 1<<20)
	n, err := unix.Pread(fd, want, 0)
	if err != nil || n == 0 {
		t.Fatalf("%s: %d bytes, %v", path, n, err)
	}
	want = want[:n]
	mapped, err := unix.Mmap(fd, 0, len(want), unix.PROT_READ, unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Munmap(mapped) })
	return &openedFile{fd, want, mapped}
}

// check checks that mmap, fstat and read still return the content and size from when the file was
// opened. It checks the mapped memory first, because fstat may correct a wrong size in the kernel.
func (f *openedFile) check() (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("mmap: %v", r) // a bus error
		}
	}()
	if !bytes.Equal(f.mapped, f.want) {
		return fmt.Errorf("mmap has %.20q, want %.20q", f.mapped, f.want)
	}
	var st unix.Stat_t
	if err := unix.Fstat(f.fd, &st); err != nil {
		return fmt.Errorf("fstat: %w", err)
	}
	if st.Size != int64(len(f.want)) {
		return fmt.Errorf("fstat returns the size %d, want %d", st.Size, len(f.want))
	}
	again, err := unix.Mmap(f.fd, 0, len(f.want), unix.PROT_READ, unix.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("mmap: %w", err)
	}
	defer unix.Munmap(again)
	if !bytes.Equal(again, f.want) {
		return fmt.Errorf("a new mmap has %.20q, want %.20q", again, f.want)
	}
	got := make([]byte, len(f.want)+1)
	if n, err := unix.Pread(f.fd, got, 0); err != nil || !bytes.Equal(got[:n], f.want) {
		return fmt.Errorf("read returns %.20q, %w, want %.20q", got[:n], err, f.want)
	}
	return nil
}

// TestOpenFilesKeepTheirContent checks that an open file keeps its content when the file changes, even if other versions of
// the file are open at the same time. That applies to small files: a key, config, status.json and a group's offset. The next
// open returns the new content, with the same inode number.
func TestOpenFilesKeepTheirContent(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "store"), point)
	mustRun(t, point, "klogfs topic create --mount . --topic t --config cleanup.policy=compact; mkdir p-0; echo segment.ms=7654321 > topics/p/config; seq 9000 > p-0/write; seq 3000 > topics/t/keys/k")
	for _, tc := range []struct {
		name    string
		changes []string
	}{
		{"topics/t/keys/k", []string{"seq 5000 > F", "echo short > F", "printf 'k\tby a record\n' > topics/t/write.tsv", "seq 4000 >> F", "rm F; seq 7 > F"}},
		{"topics/p/config", []string{"seq 1000 | sed 's/^/# /' > F; echo retention.ms=12345678 > F", "echo segment.ms=1000000 >> F", "echo segment.ms=99999 > F"}},
		{"groups/g/p-0/offset", []string{"echo 7 > F", "echo 1234 > F", "echo earliest > F", "echo 12 > F"}},
		{"groups/g/p-0/lag", []string{"echo 8995 > groups/g/p-0/offset", "seq 999 > p-0/write"}},
		{"groups/g/status.json", []string{"echo 1 > groups/g/t-0/offset", "echo 5 > groups/g/p-0/offset"}},
		{"groups/h/p-0/unread", []string{"echo 8990 > groups/h/p-0/offset", "echo 10 > groups/h/p-0/offset"}},
		{"p-0/log-start-offset", []string{"echo 7 > F", "echo 123 > F"}},
		{"p-0/status.json", []string{"seq 99999 > p-0/write", "echo 200 > p-0/log-start-offset"}},
		{"status.json", []string{"mkdir q-0", "mkdir a-longer-name-0 r-0"}},
		{"metrics", []string{"sleep 1.1", "sleep 1.1"}},
		{"topics/p/status.json", []string{"echo retention.ms=1234 > topics/p/config", "echo retention.ms=123456789 > topics/p/config"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			name := tc.name
			if strings.HasSuffix(name, "offset") {
				mustRun(t, point, "echo 5 > "+name)
			}
			files := []*openedFile{openMapped(t, filepath.Join(point, name)), openMapped(t, filepath.Join(point, name))}
			for _, change := range tc.changes {
				mustRun(t, point, strings.ReplaceAll(change, "F", name))
				for i, f := range files {
					if err := f.check(); err != nil {
						t.Errorf("after %s: file %d: %v", change, i, err)
					}
				}
				files = append(files, openMapped(t, filepath.Join(point, name)))
			}
			for i, f := range files {
				if err := f.check(); err != nil {
					t.Errorf("at the end: file %d: %v", i, err)
				}
			}
		})
	}
	mustRun(t, dir, "klogfs umount mnt")
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
}
