package dist

import (
	"os"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// startBroker starts a broker whose topic orders has the record "first".
func startBroker(t *testing.T) *kafkatest.Broker {
	broker := kafkatest.Require(t).NewBroker(t, t.TempDir(), nil)
	broker.Start()
	broker.CreateTopic("orders", 1, nil)
	host(t, "", `echo first | kcat -P -b "$0" -t orders`, broker.Addr())
	return broker
}

func testClusterServices(t *testing.T, dist string, broker *kafkatest.Broker) {
	s := bootContainer(t, dist)
	s.run(t, "dpkg -i dist/*.deb")
	addresses := []string{"broker:9092", broker.Addr(), "127.0.0.1:19092", kafkatest.ReserveAddr(t), "curl -fsSX POST", "logger --tag pushed"}
	s.follow(t, console.Load(t, "docs/service.md", "Mount a cluster as a service", "Run a mirror as a service", "Back up on a timer",
		"Serve clients as a service", "A cluster in fstab"), addresses...)
	s.steps(t, "timer.sh", addresses...)
	testBucketService(t, s, addresses)
	s.steps(t, "cluster.sh", addresses...)
}

// testBucketService runs the section of docs/service.md on buckets.
func testBucketService(t *testing.T, s *system, addresses []string) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	s.run(t, "echo "+key.String()+" | install -m 600 /dev/stdin /etc/klogfs/backup.key")
	server := s3test.Start(t)
	oldnew := slices.Concat(addresses, []string{"s3://backups/", server.Address(""), "AWS_REGION=eu-central-1", strings.Join(server.Env(), "\n")})
	s.follow(t, console.Load(t, "docs/service.md", "Mirror into a bucket"), oldnew...)
	s.steps(t, "bucket.sh", oldnew...)
}

// testContainers runs the section on containers of docs/service.md and the example of a pod, with a Podman that shares nothing with the user's.
func testContainers(t *testing.T, source string, broker *kafkatest.Broker) {
	fixture.Soak(t)
	fixture.Require(t, "/dev/fuse", "root", "podman", "runc", "catatonit", "busybox", "ldd")
	dir := t.TempDir()
	isolatePodman(t, dir)
	host(t, dir, "mkdir mnt && mount --bind --make-shared mnt mnt") // as on a host with systemd
	t.Cleanup(func() {
		host(t, "", `podman pod rm --all --force --time 0; podman rm --all --force --time 0; umount --recursive --lazy "$0/mnt"`, dir)
	})
	shell := console.NewShell(t, source, os.Environ(), "/srv/klogfs", dir+"/srv", "/mnt/klogfs", dir+"/mnt")
	shell.MustRun(t, console.Load(t, "docs/service.md", "Containers")...)
	shell.MustRun(t,
		// klogfs sees the programs of the host, so two of them can write one record.
		console.Example{Command: "(echo a | cat; echo b) > /mnt/klogfs/log/orders-0/write.blob"},
		console.Example{Command: "cat /mnt/klogfs/log/orders-0/offset/0", Want: "a\nb\n"},
		console.Example{Command: "podman stop klogfs && podman rm klogfs", Want: "…\n"})
	host(t, dir, `[ -e srv/.kafka_cleanshutdown ] && [ -z "$(ls mnt/log)" ]`)
	host(t, dir, `bash -euo pipefail "$0/internal/dist/testdata/pod.sh" "$0" "$1"`, fixture.Root(t), broker.Addr())
}
