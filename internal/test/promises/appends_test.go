package promises

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestAppendWithoutFlag checks the ways in which programs append without O_APPEND.
func TestAppendWithoutFlag(t *testing.T) {
	m := current.create(t, t.TempDir(), "data")
	check(t, mkdir(m.path("t-0")))
	open := func(name string) *os.File {
		f, err := os.OpenFile(m.path(name), os.O_RDWR, 0)
		check(t, err)
		return f
	}
	size := func(name string) int64 {
		info, err := os.Stat(m.path(name))
		check(t, err)
		return info.Size()
	}
	var want strings.Builder
	writeAt := func(f *os.File, text string, off int64) {
		t.Helper()
		_, err := f.WriteAt([]byte(text), off)
		check(t, err)
		want.WriteString(strings.TrimSuffix(text, "\n") + "\n")
	}
	for _, name := range []string{"t-0/write", "t-0/write.blob"} {
		for range 3 {
			end := size(name)
			f := open(name)
			writeAt(f, "at the size before the open", end)
			check(t, f.Close())
		}
	}
	loggers := []*os.File{open("t-0/write"), open("t-0/write")}
	for i := range 6 {
		writeAt(loggers[i%2], "at the size\n", size("t-0/write"))
	}
	for i := range 6 {
		end, err := loggers[i%2].Seek(0, io.SeekEnd)
		check(t, err)
		writeAt(loggers[i%2], "at the end\n", end)
	}
	check(t, errors.Join(loggers[0].Close(), loggers[1].Close()))

	f := open("t-0/write")
	check(t, f.Truncate(512))
	writeAt(f, "like dd seek=1\n", 512)
	_, err := f.WriteAt([]byte("an earlier part\n"), 0)
	if !errors.Is(err, syscall.EINVAL) {
		t.Errorf("a write below the first one returned %v", err)
	}
	check(t, f.Close())
	if got := string(m.read("t-0/values")); got != want.String() {
		t.Errorf("the values are %q, want %q", got, &want)
	}
	m.stop()
}
