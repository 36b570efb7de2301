package kafkatest

import (
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// WithPlugin returns the same classes, and those of Java source files, such as a broker's policy.
func (k *Kafka) WithPlugin(tb testing.TB, sources ...string) *Kafka {
	tb.Helper()
	fixture.Require(tb, "javac")
	classes := tb.TempDir()
	flags := []string{"-J-XX:TieredStopAtLevel=1", "-proc:none", "-Xlint:all,-path", "-Werror", "-cp", filepath.Join(k.dir, "*") + k.more, "-d", classes}
	output(tb, "javac", append(flags, sources...)...)
	return &Kafka{k.dir, k.options, k.more + ":" + classes}
}
