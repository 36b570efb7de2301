package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// BenchmarkTopics measures changes of topics in mounts with more and more topics. None of these times may
// depend on their number, except those of list and compact, which are for all topics.
func BenchmarkTopics(b *testing.B) {
	require(b, "/dev/fuse")
	for _, topics := range []int{10, 1000, 10000} {
		b.Run(fmt.Sprintf("topics=%d", topics), func(b *testing.B) {
			dir := b.TempDir()
			store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
			daemon := startCommand(b, exec.Command("klogfs", "mount", "--create", "--allow-delete", "-c", "log.cleanup.policy=compact", "-c", "log.segment.bytes=1000", store, point), point)
			defer unmount(b, daemon, point)
			benchTopics(b, point, topics)
		})
	}
}

func benchTopics(b *testing.B, point string, topics int) {
	topic := func(i int) string { return filepath.Join(point, "topics", fmt.Sprintf("t%d", i)) }
	check := func(b *testing.B, err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	for i := range topics {
		check(b, os.Mkdir(topic(i), 0o755))
	}
	made := topics
	b.Run("mkdir", func(b *testing.B) {
		for b.Loop() {
			check(b, os.Mkdir(topic(made), 0o755))
			made++
		}
	})
	b.Run("rmdir", func(b *testing.B) {
		for b.Loop() {
			if made == topics {
				b.StopTimer()
				check(b, os.Mkdir(topic(made), 0o755))
				made++
				b.StartTimer()
			}
			made--
			check(b, os.Remove(topic(made)))
		}
	})
	b.Run("commit", func(b *testing.B) {
		file := filepath.Join(point, "groups", "g", "t0-0", "offset")
		for b.Loop() {
			check(b, os.WriteFile(file, []byte("0\n"), 0o644))
		}
	})
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			check(b, exec.Command("ls", "-l", filepath.Join(point, "topics")).Run())
		}
	})
	b.Run("compact", func(b *testing.B) {
		record := "key\t" + strings.Repeat("v", 600) + "\n" // each second one begins a segment
		for b.Loop() {
			b.StopTimer()
			for i := range topics {
				check(b, write(filepath.Join(point, fmt.Sprintf("t%d-0", i), "write.tsv"), record, record))
			}
			b.StartTimer()
			check(b, exec.Command("klogfs", "compact", "--mount", point).Run())
		}
	})
}

// write appends each text to a file with one call.
func write(name string, texts ...string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	for _, text := range texts {
		if err == nil {
			_, err = f.WriteString(text)
		}
	}
	return errors.Join(err, f.Close())
}
