package kafkatest

import (
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// WithPlugin returns the same classes, and those of a Java source file, such as a broker's policy.
func (k *Kafka) WithPlugin(tb testing.TB, source string) *Kafka {
	tb.Helper()
	fixture.Require(tb, "javac")
	classes := tb.TempDir()
	output(tb, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-Xlint:all,-path", "-Werror",
		"-cp", filepath.Join(k.dir, "*"), "-d", classes, source)
	return &Kafka{k.dir, k.options, k.more + ":" + classes}
}
