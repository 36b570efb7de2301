package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// Commands that mount a small file system on the directory disk, and that fill it.
const (
	smallTmpfs = "mount -t tmpfs -o size=8M,nr_inodes=400 tmpfs disk"
	smallExt4  = "truncate -s 16M image && mkfs.ext4 -q -b 4096 -N 400 image && mount -o loop image disk"

	fillByRecords = "yes 'a line of a log' | cat >> mnt/t-0/write; while echo line; do :; done >> mnt/t-0/write"
	fillByOthers  = "cat /dev/zero >> disk/other; while printf %4096s x; do :; done >> disk/other"
	fillInodes    = "i=0; while : > disk/other-$((i++)); do :; done; ! mkdir mnt/topics/new"
)

// A smallDisk has a mounted store with the topic t. That has 3 MB of records in t-0, one in each other partition, and a group.
type smallDisk struct {
	t      *testing.T
	dir    string
	flags  []string
	daemon *exec.Cmd
}

func newSmallDisk(t *testing.T, attach string, flags ...string) *smallDisk {
	t.Helper()
	require(t, "/dev/fuse", "root", "bash", "jq")
	if attach == smallExt4 {
		require(t, "mkfs.ext4", "/dev/loop-control")
	}
	d := &smallDisk{t: t, dir: t.TempDir(), flags: flags}
	d.run("mkdir disk mnt && " + attach)
	t.Cleanup(func() { _, _ = run(t, d.dir, "umount -l disk") })
	d.mount()
	d.createTopic()
	return d
}

func (d *smallDisk) run(line string) string {
	d.t.Helper()
	return mustRun(d.t, d.dir, line)
}

func (d *smallDisk) mount() {
	d.t.Helper()
	point := filepath.Join(d.dir, "mnt")
	args := []string{"mount", "--create", "--allow-delete", "-c", "num.partitions=20", "-c", "offsets.topic.num.partitions=1", filepath.Join(d.dir, "disk/store"), point}
	daemon := exec.Command("klogfs", append(args, d.flags...)...)
	d.t.Cleanup(func() {
		_ = daemon.Process.Kill()
		_ = daemon.Wait()
	})
	d.daemon = startCommand(d.t, daemon, point)
	d.run("ls mnt/groups") // waits until all logs are open
}

func (d *smallDisk) kill() {
	_ = d.daemon.Process.Kill()
	cleanUpKilled(d.t, d.daemon, filepath.Join(d.dir, "mnt"))
}

func (d *smallDisk) createTopic() {
	d.t.Helper()
	d.run(`mkdir -p mnt/topics/t && for p in mnt/t-*; do echo old > $p/write || exit; done
		yes $(printf %0999d 0) | head -n 3000 > mnt/t-0/write && mkdir -p mnt/groups/g && echo 1 > mnt/groups/g/t-0/offset`)
}

// fill fills the disk, and waits until status.json and the metrics show that.
func (d *smallDisk) fill(line string) {
	d.t.Helper()
	d.run("{ " + line + "; } 2> /dev/null; true")
	d.awaitStatus(fmt.Sprintf("[%q] true 1", filepath.Join(d.dir, "disk/store")))
}

func (d *smallDisk) awaitStatus(want string) {
	d.t.Helper()
	fixture.Until(d.t, func() error {
		got := d.run("echo $(jq -c .diskFull mnt/status.json mnt/t-0/status.json; grep ^klogfs_log_dir_full mnt/metrics | tail -c 2)")
		if got != want {
			return fmt.Errorf("status.json and the metrics have %s, want %s", got, want)
		}
		return nil
	})
}

// checkFreed checks that t-0 has lost its records, and that there is room for new ones.
func (d *smallDisk) checkFreed() {
	d.t.Helper()
	fixture.Until(d.t, func() error {
		if used := d.run("cat disk/store/t-0*/*.log* 2> /dev/null | wc -c"); used != "0" {
			return fmt.Errorf("the segments still have %s bytes", used)
		}
		return nil
	})
	d.run("mkdir -p mnt/topics/t && yes $(printf %0999d 0) | head -n 1000 > mnt/t-0/write && rm -f disk/other")
	d.createTopic()
	if got := d.run("wc -l < mnt/t-0/values"); got != "4001" {
		d.t.Errorf("after the deletion and 4001 new records, t-0 has %s", got)
	}
}

var waysToFree = map[string]string{
	"records":   "for p in mnt/t-*; do echo -1 > $p/log-start-offset || exit; done",
	"retention": "echo retention.bytes=0 >> mnt/topics/t/config",
	"topic":     `rmdir mnt/topics/t && groups=$(klogfs groups mnt --list) && test -z "$groups"`,
}

// TestFreeFullDisk frees a full disk through the files of a mount, again and again, also after a start on it.
func TestFreeFullDisk(t *testing.T) {
	fixture.Long(t)
	for disk, attach := range map[string]string{"tmpfs": smallTmpfs, "ext4": smallExt4} {
		for cause, fill := range map[string]string{"records": fillByRecords, "others": fillByOthers} {
			t.Run(disk+" filled by "+cause, func(t *testing.T) {
				t.Parallel()
				d := newSmallDisk(t, attach)
				for round := range fixture.SoakSize(2, 4) {
					for i, way := range []string{"records", "topic", "retention"} {
						d.fill(fill)
						if (round+i)%2 == 1 {
							d.kill()
							d.mount()
						}
						d.run(waysToFree[way])
						d.awaitFreed(way)
					}
				}
				d.run("klogfs umount mnt && klogfs check disk/store")
			})
		}
	}
}

// awaitFreed waits until the disk has room after a deletion, and writes new records.
func (d *smallDisk) awaitFreed(way string) {
	d.t.Helper()
	if way == "topic" {
		d.run("mkdir mnt/topics/t")
	}
	d.awaitStatus("null null 0")
	if way == "retention" {
		d.run("echo clean > mnt/control && echo retention.bytes=-1 >> mnt/topics/t/config") // after the running pass
	}
	d.checkFreed()
}

// TestUnmountFullDisk: a mount ends without an error if it lacks only the room for indexes and checkpoints.
func TestUnmountFullDisk(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	d := newSmallDisk(t, smallTmpfs)
	d.fill(fillByRecords)
	records := d.run("cksum < mnt/t-0/values")
	d.run("{ " + fillByOthers + "; } 2> /dev/null; klogfs umount mnt && test ! -e disk/store/.kafka_cleanshutdown")
	if err := d.daemon.Wait(); err != nil {
		t.Errorf("the mount has ended with %v", err)
	}
	d.mount()
	if got := d.run("cksum < mnt/t-0/values"); got != records {
		t.Errorf("the records have the checksum %s, want %s", got, records)
	}
	fixture.Until(t, func() error { // or the next klogfs umount would miss an error
		_, err := run(t, d.dir, "test ! -s disk/store/.lock")
		return err
	})
}

// TestFreeWithoutInodes: a disk without free inodes is full, too. Records can still be deleted in all partitions, although
// each needs a new segment for that.
func TestFreeWithoutInodes(t *testing.T) {
	fixture.Long(t)
	for disk, attach := range map[string]string{"tmpfs": smallTmpfs, "ext4": smallExt4} {
		for way, line := range waysToFree {
			t.Run(disk+" "+way, func(t *testing.T) {
				t.Parallel()
				d := newSmallDisk(t, attach)
				d.fill(fillInodes)
				d.run(line + " && echo clean > mnt/control")
				if got := d.run("find disk/store/t-* -name '*.log*' -size +0 2> /dev/null; true"); got != "" {
					t.Errorf("these segments are left:\n%s", got)
				}
			})
		}
	}
}

// TestCommandsFreeFullDisk frees a full disk with commands, through a mount and after it was killed.
func TestCommandsFreeFullDisk(t *testing.T) {
	fixture.Long(t)
	for name, line := range map[string]string{
		"delete-records": `echo '{"partitions": [{"topic": "t", "partition": 0, "offset": -1}]}' | klogfs delete-records STORE --offset-json-file -`,
		"topic delete":   "klogfs topic delete STORE --topic t",
		"clean":          "klogfs topic alter STORE --topic t --config retention.bytes=0 && klogfs clean STORE && klogfs topic alter STORE --topic t --delete-config retention.bytes",
	} {
		for _, store := range []string{"mnt", "disk/store"} {
			t.Run(name+" "+filepath.Base(store), func(t *testing.T) {
				t.Parallel()
				d := newSmallDisk(t, smallTmpfs)
				d.fill(fillByRecords)
				if store != "mnt" {
					d.kill()
					d.run("rm -f disk/store/t-1/*.timeindex; printf torn >> disk/store/t-1/00000000000000000000.log")
				}
				d.run("{ " + fillByOthers + "; } 2> /dev/null; " + strings.ReplaceAll(line, "STORE", store))
				if store != "mnt" {
					d.mount()
				}
				d.checkFreed()
			})
		}
	}
}

// TestClientsFreeFullDisk frees a full disk with the requests of Kafka's clients.
func TestClientsFreeFullDisk(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	addr := kafkatest.ReserveAddr(t)
	d := newSmallDisk(t, smallTmpfs, "--listen", addr)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)

	d.fill(fillByRecords)
	deleted, err := admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "t", At: -1}}.Offsets())
	if err != nil || deleted.Error() != nil {
		t.Fatalf("delete records: %+v, %v", deleted, err)
	}
	d.awaitFreed("records")

	d.fill(fillByRecords)
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("0")}}, "t")
	if err != nil || altered[0].Err != nil {
		t.Fatalf("shorten retention: %+v, %v", altered, err)
	}
	d.awaitFreed("retention")

	d.fill(fillByRecords)
	if _, err := admin.DeleteTopic(t.Context(), "t"); err != nil {
		t.Fatal(err)
	}
	d.awaitFreed("topic")
}

// TestServeShowsFullDisk: status.json of klogfs serve tells about a full disk, even if it is on that disk. A server starts there.
func TestServeShowsFullDisk(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	d := newSmallDisk(t, smallTmpfs)
	d.kill()
	serve := func() (stop func()) {
		cmd := exec.Command("klogfs", "serve", "--listen", kafkatest.ReserveAddr(t), "--state-dir", "disk/state", "disk/store")
		cmd.Dir = d.dir
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait() // it was killed
		}
	}
	await := func(filter string) {
		fixture.Until(t, func() error {
			_, err := run(t, d.dir, "test -s disk/state/status.json && jq -e '"+filter+"' disk/state/status.json")
			return err
		})
	}
	stop := serve()
	await(".diskFull == null")
	stop()
	d.run("{ " + fillByOthers + "; } 2> /dev/null; true")
	defer serve()()
	await(".diskFull | length == 1")
	d.run("rm disk/other")
	await(".diskFull == null")
}
