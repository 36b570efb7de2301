package kafkatest

import (
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/test/fixture"
)

// archiveFile has Kafka's classes as the JVM keeps them in memory. With it, a broker or a tool starts in half the time.
const archiveFile = "classes.jsa"

// withArchive returns the same classes, whose programs use an archive. The first call on a machine creates that.
func (k *Kafka) withArchive(tb testing.TB) *Kafka {
	tb.Helper()
	jvm, err := javaVersion()
	if err != nil {
		tb.Fatal(err)
	}
	dir := fmt.Sprintf("%s.archive-%08x", k.dir, crc32.ChecksumIEEE(jvm)) // no other JVM can use it
	err = download(dir, archiveFile, func(_ context.Context, dir string) error { return k.writeArchive(tb, dir) })
	if err != nil {
		tb.Fatal(err)
	}
	// If the jars have changed, the JVM does without the archive. Its warning would be a part of a tool's output.
	return k.With("-XX:SharedArchiveFile="+filepath.Join(dir, archiveFile), "-Xlog:cds*=off")
}

var javaVersion = sync.OnceValues(func() ([]byte, error) {
	_, version, err := run(context.Background(), "java", "-version")
	return version, err
})

// writeArchive archives the classes that a broker and the usual tools load.
func (k *Kafka) writeArchive(tb testing.TB, dir string) error {
	tb.Helper()
	work := tb.TempDir()
	k.With("-XX:DumpLoadedClassList=" + filepath.Join(work, "%p.list")).exercise(tb)
	lists, err := filepath.Glob(filepath.Join(work, "*.list"))
	if err != nil {
		return err
	}
	var classes []string
	for _, name := range lists {
		list, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(list)) {
			class, _, _ := strings.Cut(strings.TrimSpace(line), " id: ") // each list has its own IDs
			classes = append(classes, class)
		}
	}
	slices.Sort(classes)
	all := filepath.Join(work, "all")
	fixture.WriteFile(tb, all, []byte(strings.Join(slices.Compact(classes), "\n")+"\n"))
	fixture.MkdirAll(tb, dir)
	output(tb, "java", "-Xshare:dump", "-XX:+UseSerialGC", "-XX:SharedClassListFile="+all,
		"-XX:SharedArchiveFile="+filepath.Join(dir, archiveFile), "-cp", filepath.Join(k.dir, "*"))
	return nil
}

// exercise runs a broker, and writes and reads a record.
func (k *Kafka) exercise(tb testing.TB) {
	tb.Helper()
	b := k.NewBroker(tb, tb.TempDir(), nil)
	b.Start()
	k.Run(tb, scriptClasses["kafka-topics.sh"], "--bootstrap-server", b.Addr(), "--create", "--topic", "t")
	record := filepath.Join(tb.TempDir(), "record")
	fixture.WriteFile(tb, record, []byte("value"))
	b.Kcat("-P", "-t", "t", "-X", "transactional.id=t", record)
	k.Run(tb, scriptClasses["kafka-console-consumer.sh"],
		"--bootstrap-server", b.Addr(), "--topic", "t", "--from-beginning", "--max-messages", "1")
	b.Stop()
}
