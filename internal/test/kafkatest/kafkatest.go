// Package kafkatest runs Apache Kafka for tests: a KRaft node or a cluster on loopback ports,
// Kafka's command line tools, kcat, and clients in Python.
//
// The first test run downloads the release from Maven Central to $KLOGFS_KAFKA_DIR. The default
// is klogfs-test/kafka-<version> in the user's cache directory.
//
// If a program is missing or the download fails, Require calls fixture.Missing. make test downloads nothing.
package kafkatest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// Version is the version of Kafka. Set $KLOGFS_KAFKA_VERSION to try another one.
var Version = cmp.Or(os.Getenv("KLOGFS_KAFKA_VERSION"), "4.4.0")

// toolTimeout limits the running time of a command line tool.
const toolTimeout = 3 * time.Minute

// Kafka is an installed release of Kafka.
type Kafka struct {
	// dir contains the jars.
	dir string
	// options are passed to java.
	options []string
	// more has the jars that come after those in dir, as a part of a class path.
	more string
}

// installed calls install once per process.
var installed = sync.OnceValues(install)

// Require returns Kafka, and installs it if necessary. If that fails, it calls
// fixture.Missing. It skips the test in make test.
func Require(tb testing.TB) *Kafka {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "java", "mvn", "kcat")
	dir, err := installed()
	if err != nil {
		fixture.Missing(tb, "kafka", err.Error())
	}
	return (&Kafka{dir: dir}).withArchive(tb)
}

// Run runs the main method of a class and returns its standard output. If the exit code is
// not 0, the test fails.
func (k *Kafka) Run(tb testing.TB, class string, args ...string) []byte {
	tb.Helper()
	return output(tb, "java", k.java(tb.TempDir(), "-Xmx256m", class, args...)...)
}

// Try is like Run, but returns an error with the standard error output if the exit code is
// not 0.
func (k *Kafka) Try(tb testing.TB, class string, args ...string) ([]byte, error) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	out, stderr, err := run(ctx, "java", k.java(tb.TempDir(), "-Xmx256m", class, args...)...)
	if ctx.Err() != nil {
		tb.Fatalf("%s %s: %v", class, strings.Join(args, " "), err)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", class, err, tail(stderr))
	}
	return out, err
}

// Command returns a command that runs the main method of a class.
func (k *Kafka) Command(tb testing.TB, class string, args ...string) *exec.Cmd {
	tb.Helper()
	cmd := exec.Command("java", k.java(tb.TempDir(), "-Xmx256m", class, args...)...)
	cmd.SysProcAttr = killedWithParent()
	return cmd
}

// java returns the arguments with which java runs the main method of a class. The compression libraries
// unpack themselves into the directory for temporary files.
func (k *Kafka) java(temp, heap, class string, args ...string) []string {
	return slices.Concat(k.options, []string{
		// These flags shorten the start, which is most of the life of a test's JVM.
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		heap, "-Djava.awt.headless=true", "-Djava.io.tmpdir=" + temp,
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
		"-cp", filepath.Join(k.dir, "*") + k.more, class,
	}, args)
}

// output runs a program and returns its standard output. If the program fails, the test
// fails.
func output(tb testing.TB, program string, args ...string) []byte {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	out, stderr, err := run(ctx, program, args...)
	if err != nil {
		tb.Fatalf("%s %s: %v\nstdout: %s\nstderr: %s",
			program, strings.Join(args, " "), err, tail(out), tail(stderr))
	}
	return out
}

// run runs a program. The program is killed if this process exits.
func run(ctx context.Context, program string, args ...string) (out, stderr []byte, err error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = killedWithParent()
	cmd.WaitDelay = 5 * time.Second
	var o, e bytes.Buffer
	cmd.Stdout, cmd.Stderr = &o, &e
	err = cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("%w (%w)", err, ctx.Err())
	}
	return o.Bytes(), e.Bytes(), err
}

// tailSize is the maximum number of bytes that tail returns.
const tailSize = 6 << 10

func tail(b []byte) []byte {
	if len(b) <= tailSize {
		return b
	}
	return append([]byte("[...]"), b[len(b)-tailSize:]...)
}
