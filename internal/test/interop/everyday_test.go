package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"klogfs/internal/test/everyday"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestEverydayPrograms runs programs that compute with the size of a file on views of a cluster and of a mirror that
// aren't measured yet.
func TestEverydayPrograms(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "bash")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	c := newKafkaClient(t, b.Addr())
	plain, zstd := newMount(t, c.sourceURL()), newMount(t, c.sourceURL(), "--compression", "zstd")
	rng := fixture.Rand(1)
	for topic, with := range map[string]struct {
		mount *mount
		lines int
	}{"plain": {plain, 50_000}, "zstd": {zstd, 100_000}, "long": {plain, 750_000}} {
		var lines []byte
		for n := range with.lines {
			lines = fmt.Appendf(lines, `{"id":%d,"note":"%016x%016x%016x%016x"}`+"\n", n, rng.Uint64(), rng.Uint64(), rng.Uint64(), rng.Uint64())
		}
		c.createTopic(topic, 1, 1, nil)
		with.mount.waitForTopic(topic)
		with.mount.cat(topic+"-0", lines)
	}
	mirror := c.newMirror("--topic", "long")
	mirror.once()

	view := func(source, path string) everyday.View {
		v := everyday.View{Name: source + "/" + path, Plain: filepath.Join(t.TempDir(), filepath.Base(path))}
		v.Mount = func(t *testing.T, use func(string)) {
			m := newMount(t, source)
			use(m.path(path))
			m.umount()
		}
		v.Mount(t, func(path string) {
			if out, err := exec.Command("cp", path, v.Plain).CombinedOutput(); err != nil {
				t.Fatalf("cp: %v: %s", err, out)
			}
		})
		return v
	}
	everyday.Compare(t, []everyday.View{
		view(c.sourceURL(), "plain-0/values"),
		view(c.sourceURL(), "zstd-0/records.jsonl"),
		view(mirror.dir, "long-0/values"),
		view(c.sourceURL(), "zstd-0/offset/1000..99000"),
		view(c.sourceURL(), "groups/g/plain-0/unread"),
	}, 2) // each command mounts anew, so only make soak runs them all
}
