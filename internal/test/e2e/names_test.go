package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// uses are the ways in which programs find out whether a name exists.
var uses = map[string]func(path string) error{
	"stat":   func(path string) error { return syscall.Lstat(path, new(syscall.Stat_t)) },
	"access": func(path string) error { return syscall.Access(path, syscall.F_OK) },
	"open": func(path string) error {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		return syscall.Close(fd)
	},
}

// namesSite is a store with a listener, its mount, and a mount of the listener as a cluster.
type namesSite struct {
	store, cluster string
	admin          *kadm.Client
}

func newNamesSite(t *testing.T, flags ...string) namesSite {
	t.Helper()
	addr := kafkatest.ReserveAddr(t)
	store := mount(t, append(flags, "--create", "--allow-delete", "--listen", addr, "-c", "offsets.topic.num.partitions=1", filepath.Join(t.TempDir(), "data"))...)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return namesSite{store, mount(t, append(flags, "--allow-delete", "kafka://"+addr)...), kadm.NewClient(client)}
}

// removal is a change after which some names no longer exist. In gone, @ stands for the topic.
type removal struct {
	name   string
	point  string
	change func(topic string) error
	gone   string
}

func (s namesSite) removals(t *testing.T) []removal {
	const (
		partition = "@-0 @-0/write @-0/values @-0/offset @-0/offset/0 @-0/time topics/@/0 groups/g/@-0 groups/g/@-0/offset "
		topic     = partition + "topics/@ topics/@/write topics/@/config "
		stored    = topic + "topics/@/keys topics/@/keys/k raw/@-0 raw/@-0/00000000000000000000.log @-0/segments"
	)
	shell := func(point, line string) func(string) error {
		return func(topic string) error {
			if out, err := run(t, point, strings.ReplaceAll(line, "@", topic)); err != nil {
				return fmt.Errorf("%s: %w\n%s", line, err, out)
			}
			return nil
		}
	}
	rmdir := func(point, name string) func(string) error {
		return func(topic string) error { return syscall.Rmdir(point + "/" + strings.ReplaceAll(name, "@", topic)) }
	}
	deleteTopic := func(topic string) error {
		_, err := s.admin.DeleteTopic(t.Context(), topic)
		return err
	}
	endCompaction := func(topic string) error {
		_, err := s.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}, topic)
		return err
	}
	return []removal{
		{"rmdir of the topic", s.store, rmdir(s.store, "topics/@"), stored},
		{"rmdir of its only partition", s.store, rmdir(s.store, "@-0"), stored},
		{"topic delete", s.store, shell(s.store, "klogfs topic delete --mount . --topic @"), "@-0 topics/@"},
		{"a client deletes the topic", s.store, deleteTopic, stored},
		{"config ends compaction", s.store, shell(s.store, "echo cleanup.policy=delete >> topics/@/config"), "topics/@/keys topics/@/keys/k"},
		{"a client ends compaction", s.store, endCompaction, "topics/@/keys topics/@/keys/k"},
		{"deleted records", s.store, shell(s.store, "echo 1 > @-0/log-start-offset"), "@-0/offset/0 @-0/offset/0.json @-0/offset/earliest"},
		{"retention", s.store, shell(s.store, "echo retention.ms=0 >> topics/@/config && sleep 0.01 && echo clean > control"), "raw/@-0/00000000000000000000.log @-0/offset/0 topics/@/keys/k"},
		{"rmdir in a cluster", s.cluster, rmdir(s.cluster, "topics/@"), topic},
	}
}

// TestRemovedNames checks that no program finds a name once the change that removes it has returned, although the
// kernel has just cached it.
func TestRemovedNames(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	t.Run("private", func(t *testing.T) { checkRemovals(t, newNamesSite(t)) })
	t.Run("allow-other", func(t *testing.T) { // the kernel checks permissions, and asks klogfs less
		fixture.Long(t)
		require(t, "root")
		checkRemovals(t, newNamesSite(t, "--allow-other"))
	})
}

func checkRemovals(t *testing.T, s namesSite) {
	t.Helper()
	const create = `mkdir topics/@ && echo cleanup.policy=compact,delete > topics/@/config && echo v > topics/@/keys/k && echo 1 > groups/g/@-0/offset`
	topics := 0
	for _, r := range s.removals(t) {
		for how, use := range uses {
			// The first use that fails makes the kernel drop the names above it, so each name gets a topic of its own.
			for _, name := range strings.Fields(r.gone) {
				topics++
				topic := fmt.Sprint("t", topics)
				mustRun(t, s.store, strings.ReplaceAll(create, "@", topic))
				path := filepath.Join(r.point, strings.ReplaceAll(name, "@", topic))
				if err := errors.Join(use(path), r.change(topic)); err != nil {
					t.Fatalf("%s, %s: %v", r.name, name, err)
				}
				if err := use(path); !errors.Is(err, syscall.ENOENT) {
					t.Errorf("%s: %s of %s: %v, want ENOENT", r.name, how, name, err)
				}
			}
		}
	}
}

// TestRemovedWhileLookedUp deletes and creates a topic again and again, while other threads look up its partition.
// After each change, the name must lead to the partition that it has now.
func TestRemovedWhileLookedUp(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse")
	point := mount(t, "--create", "--allow-delete", filepath.Join(t.TempDir(), "data"))
	done := make(chan struct{})
	var others sync.WaitGroup
	defer others.Wait()
	defer close(done)
	for _, name := range []string{"t-0", "t-0/offset"} {
		others.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					_, _ = os.Stat(filepath.Join(point, name)) // it may or may not exist
				}
			}
		})
	}
	for i := range fixture.SoakSize(60, 300) {
		value := fmt.Sprintln(i)
		if err := errors.Join(os.Mkdir(point+"/topics/t", 0o755), os.WriteFile(point+"/t-0/write", []byte(value), 0o644)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(point + "/t-0/values"); string(got) != value {
			t.Fatalf("the new partition has %q, %v, want %q", got, err, value)
		}
		if err := syscall.Rmdir(point + "/topics/t"); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(point + "/t-0"); !errors.Is(err, syscall.ENOENT) {
			t.Fatalf("stat after rmdir %d: %v, want ENOENT", i, err)
		}
	}
}

// TestMemoryOfWalk checks that the memory of a mount doesn't grow with the number of files that programs have looked at.
func TestMemoryOfWalk(t *testing.T) {
	fixture.Soak(t) // TestNodesAreBounded tests the same limit with few files
	require(t, "/dev/fuse", "bash", "find")
	point := filepath.Join(t.TempDir(), "mnt")
	daemon := startCommand(t, exec.Command("klogfs", "mount", "--create", "--list-limit", "0", filepath.Join(t.TempDir(), "data"), point), point)
	defer unmount(t, daemon, point)
	mustRun(t, point, "mkdir t-0 && for i in {1..3000}; do printf '%s\n' {1..100} > t-0/write; done && find . -size +1")
	if peak := usageOf(t, daemon.Process.Pid).bytes; peak > 200e6 {
		t.Errorf("the mount has needed %d bytes of memory for 300,000 files", peak)
	}
}
