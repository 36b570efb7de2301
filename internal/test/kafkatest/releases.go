package kafkatest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// RequireJars returns the classes of an artifact of Maven Central and of its dependencies, and downloads them if
// necessary. Its method Run runs them. It skips the test in make test.
func RequireJars(tb testing.TB, group, artifact, version string) *Kafka {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "java", "mvn")
	dir, err := os.UserCacheDir()
	if dir = filepath.Join(dir, "klogfs-test", artifact+"-"+version); err == nil {
		dependency := fmt.Sprintf("<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>", group, artifact, version)
		err = download(dir, artifact+"-"+version+".jar", fetchJars(dependency))
	}
	if err != nil {
		fixture.Missing(tb, "kafka", err.Error())
	}
	return &Kafka{dir: dir}
}

// RequireRelease is like Require, for the broker of an older release.
func RequireRelease(tb testing.TB, version string) *Kafka {
	tb.Helper()
	return RequireJars(tb, "org.apache.kafka", "kafka_2.13", version)
}

// With returns the same classes, whose programs get more options of java.
func (k *Kafka) With(options ...string) *Kafka {
	return &Kafka{k.dir, slices.Concat(k.options, options), k.more}
}

// Plus returns the same classes, followed by others.
func (k *Kafka) Plus(other *Kafka) *Kafka {
	return &Kafka{k.dir, k.options, k.more + ":" + filepath.Join(other.dir, "*") + other.more}
}

// StartWithZooKeeper starts ZooKeeper and some brokers, for a release before 4.0. The first broker is the controller.
func (k *Kafka) StartWithZooKeeper(tb testing.TB, brokers int) (all []*Broker) {
	tb.Helper()
	work, addr := tb.TempDir(), ReserveAddr(tb)
	host, port, _ := strings.Cut(addr, ":")
	config := filepath.Join(work, "zoo.cfg")
	fixture.WriteFile(tb, config, fmt.Appendf(nil, "dataDir=%s\nclientPortAddress=%s\nclientPort=%s\nadmin.enableServer=false\nforceSync=no\n", work, host, port))
	cmd := exec.Command("java", k.java(work, "-Xmx128m", "org.apache.zookeeper.server.ZooKeeperServerMain", config)...)
	startServer(tb, cmd)
	for id := range brokers {
		listener := ReserveAddr(tb)
		b := k.newNode(tb, tb.TempDir(), "", map[string]string{
			"process.roles": "", "controller.listener.names": "", "controller.quorum.bootstrap.servers": "", "node.id": "",
			"listeners": "PLAINTEXT://" + listener, "advertised.listeners": "PLAINTEXT://" + listener, "broker.id": fmt.Sprint(id + 1),
			"zookeeper.connect": addr, "zookeeper.connection.timeout.ms": "120000", "zookeeper.session.timeout.ms": "60000",
		})
		b.addr = listener
		b.Launch()
		b.waitFor(func(m *metadata) error { return m.checkListed(int32(id + 1)) })
		all = append(all, b)
	}
	return all
}
