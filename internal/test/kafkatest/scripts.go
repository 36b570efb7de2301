package kafkatest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// scriptClasses has the main class of some scripts in the bin directory of a release. The jars come without the scripts.
var scriptClasses = map[string]string{
	"kafka-acls.sh":                   "org.apache.kafka.tools.AclCommand",
	"kafka-configs.sh":                "org.apache.kafka.tools.ConfigCommand",
	"kafka-console-consumer.sh":       "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-console-producer.sh":       "org.apache.kafka.tools.ConsoleProducer",
	"kafka-console-share-consumer.sh": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
	"kafka-consumer-groups.sh":        "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
	"kafka-producer-perf-test.sh":     "org.apache.kafka.tools.ProducerPerformance",
	"kafka-server-start.sh":           "kafka.Kafka",
	"kafka-topics.sh":                 "org.apache.kafka.tools.TopicCommand",
	"kafka-transactions.sh":           "org.apache.kafka.tools.TransactionsCommand",
}

// Scripts returns a directory for the PATH with scripts that run Kafka's tools, such as kafka-topics.sh.
func (k *Kafka) Scripts(tb testing.TB) string {
	tb.Helper()
	dir := tb.TempDir()
	for name, class := range scriptClasses {
		if name == "kafka-configs.sh" && Version < "4.4" {
			class = "kafka.admin.ConfigCommand"
		}
		k.writeScript(tb, dir, name, class)
	}
	return dir
}

func (k *Kafka) writeScript(tb testing.TB, dir, name, class string) {
	tb.Helper()
	args := strings.Join(k.java(dir, "-Xmx512m", class), "' '")
	if name != "kafka-server-start.sh" {
		args = strings.Replace(args, "LogLevel=info", "LogLevel=warn", 1)
	}
	if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\nexec java '"+args+"' \"$@\"\n"), 0o755); err != nil {
		tb.Fatal(err)
	}
}

// MirrorMaker returns the path of a script that runs MirrorMaker 2. It has jars of its own, which the first call downloads.
func MirrorMaker(tb testing.TB) string {
	tb.Helper()
	const version, name = "4.3.1", "connect-mirror-maker.sh"
	Require(tb)
	cache, err := os.UserCacheDir()
	jars := filepath.Join(cache, "klogfs-test", "mirror-maker-"+version)
	if err == nil {
		err = download(jars, "connect-mirror-"+version+".jar", fetchJars(
			"<dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>"+version+"</version></dependency>"))
	}
	if err != nil {
		fixture.Missing(tb, "kafka", err.Error())
	}
	dir := tb.TempDir()
	(&Kafka{dir: jars}).writeScript(tb, dir, name, "org.apache.kafka.connect.mirror.MirrorMaker")
	return filepath.Join(dir, name)
}
