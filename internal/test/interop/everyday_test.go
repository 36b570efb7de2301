package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"sync/atomic"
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

	var groups atomic.Int64
	view := func(source string, path func() string) everyday.View {
		v := everyday.View{Name: source + "/" + path(), Plain: filepath.Join(t.TempDir(), filepath.Base(path()))}
		v.Mount = func(t *testing.T, use func(string)) {
			m := newMount(t, source)
			use(m.path(path()))
			m.umount()
		}
		v.Mount(t, func(path string) {
			if out, err := exec.Command("cp", path, v.Plain).CombinedOutput(); err != nil {
				t.Fatalf("cp: %v: %s", err, out)
			}
		})
		return v
	}
	fixed := func(path string) func() string { return func() string { return path } }
	everyday.Compare(t, []everyday.View{
		view(c.sourceURL(), fixed("plain-0/values")),
		view(c.sourceURL(), fixed("zstd-0/records.jsonl")),
		view(mirror.dir, fixed("long-0/values")),
		view(c.sourceURL(), fixed("zstd-0/offset/1000..99000")),
		view(c.sourceURL(), func() string { return fmt.Sprintf("groups/g%d/plain-0/values", groups.Add(1)) }),
	}, 1)
}
