package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// installTimeout limits the time for a download.
const installTimeout = 10 * time.Minute

// pom is a Maven project with some dependencies and a logger.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>klogfs</groupId>
  <artifactId>kafkatest</artifactId>
  <version>1</version>
  <dependencies>%s
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
`

// release has the dependencies for the broker and the tools, without Kafka Connect.
const release = `
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>%[1]s</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>%[1]s</version>
      <exclusions><exclusion><groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId></exclusion></exclusions>
    </dependency>`

// mainJar is the jar with the broker.
var mainJar = "kafka_2.13-" + Version + ".jar"

// cacheDir returns the directory where the release is stored.
func cacheDir() (string, error) {
	if dir := os.Getenv("KLOGFS_KAFKA_DIR"); dir != "" {
		return filepath.Abs(dir)
	}
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "klogfs-test", "kafka-"+Version), err
}

// install returns the directory with the jars of the release, and downloads them if necessary.
func install() (string, error) {
	dir, err := cacheDir()
	if err != nil {
		return "", err
	}
	return dir, download(dir, mainJar, fetchJars(fmt.Sprintf(release, Version)))
}

// fetchJars returns a function that downloads dependencies to the directory jars. It uses the parent directory for other files.
func fetchJars(dependencies string) func(ctx context.Context, jars string) error {
	return func(ctx context.Context, jars string) error {
		file := filepath.Join(filepath.Dir(jars), "pom.xml")
		if err := os.WriteFile(file, fmt.Appendf(nil, pom, dependencies), 0o644); err != nil {
			return err
		}
		out, stderr, err := run(ctx, "mvn", "-B", "-q", "-f", file, "dependency:copy-dependencies", "-DoutputDirectory="+jars)
		if err != nil {
			return fmt.Errorf("download Kafka with mvn: %w\n%s%s", err, tail(out), tail(stderr))
		}
		return nil
	}
}

// download creates dir with fetch, unless dir already has the file marker. The directory has a temporary name until it
// is complete.
func download(dir, marker string, fetch func(ctx context.Context, dir string) error) (err error) {
	complete := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, marker))
		return err == nil
	}
	if complete(dir) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	unlock, err := lock(dir + ".lock")
	if err != nil {
		return err
	}
	defer unlock()
	if complete(dir) {
		return nil // another process has downloaded it
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), ".download-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	ctx, cancel := context.WithTimeout(context.Background(), installTimeout)
	defer cancel()
	fetched := filepath.Join(work, "files")
	if err := fetch(ctx, fetched); err != nil {
		return err
	}
	if !complete(fetched) {
		return fmt.Errorf("download to %s: %s is missing", dir, marker)
	}
	// Rename replaces an empty directory, for example one that a test has created.
	return os.Rename(fetched, dir)
}

// lock locks a file. If another process has locked it, lock waits.
func lock(name string) (unlock func(), err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	for {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		if !errors.Is(err, syscall.EINTR) {
			break
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
	}
	return func() { _ = f.Close() }, nil
}

// killedWithParent makes the kernel kill a program when the test process exits. A test process
// that is killed can't do so itself.
func killedWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
