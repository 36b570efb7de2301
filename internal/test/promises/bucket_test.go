package promises

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	bucketformat "klogfs/internal/bucket/format"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/test/s3test"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// An archive has two backups. One is encrypted with keyFile, and has all kinds of records. The other has a segment that is
// large enough for tables.
const (
	mainPrefix  = "main"
	largePrefix = "large"
	keyFile     = "bucket/key.txt"
	objectsDir  = "bucket/objects"
	largeSum    = "want/large.sha256"
)

// TestBucketsOpen opens, restores and continues the backups that earlier commits have written.
func TestBucketsOpen(t *testing.T) {
	if *writer != "" {
		writeBuckets(t, program(*writer))
	}
	bucketFormat.forEach(t, func(t *testing.T, dir string) {
		server := startBucket(t)
		objects := os.DirFS(filepath.Join(dir, objectsDir))
		check(t, fs.WalkDir(objects, ".", func(key string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				server.Bucket.Overwrite(key, readFile(t, dir, objectsDir, key))
			}
			return err
		}))
		backup := mainBackup(server)
		compare := func(when, isolation string) {
			m := current.mount(t, dir, "--isolation "+isolation+" "+backup)
			wanted(t, dir, isolation).compare(t, when+", "+isolation, m.contents())
			m.stop()
		}
		current.run(t, dir, "klogfs check "+backup)
		compare("read-only", uncommitted)
		compare("read-only", committed)
		checkRestore(t, dir, backup)
		if got, want := sumOfLarge(t, current, dir, server), readFile(t, dir, largeSum); got != string(want) {
			t.Errorf("the large topic has the checksum %s, want %s", got, want)
		}
		continueBucket(t, dir, server)
		compare("continued", committed)
		current.run(t, dir, "klogfs check "+backup)
	})
}

// startBucket starts a server, and lets the programs use it.
func startBucket(t *testing.T) *s3test.Server {
	t.Helper()
	server := s3test.Start(t)
	s3test.Setenv(t, server.Env()...)
	return server
}

func mainBackup(server *s3test.Server) string {
	return "--key-file " + keyFile + " " + server.Address(mainPrefix)
}

func sumOfLarge(t *testing.T, p program, dir string, server *s3test.Server) string {
	t.Helper()
	return fmt.Sprintf("%x\n", sha256.Sum256([]byte(p.run(t, dir, "klogfs cat "+server.Address(largePrefix)+" large"))))
}

// continueBucket opens a backup for writing, deletes its history, and commits. klogfs mirror would need the cluster for that.
func continueBucket(t *testing.T, dir string, server *s3test.Server) {
	t.Helper()
	codec, err := bucketformat.NewCodec(readFile(t, dir, keyFile), nil)
	check(t, err)
	s, err := spool.Open(t.Context(), spool.Options{
		Store: server.Store(t, mainPrefix), Codec: codec, Dir: t.TempDir(), Limit: 1 << 20, History: new(time.Duration(0)),
	})
	check(t, err)
	m, err := logstore.OpenMirror(s.Dir(), logstore.MirrorOptions{ClusterID: clusterIDOf(t, s), Disk: s})
	check(t, err)
	check(t, m.Close())
	check(t, s.Tidy(t.Context(), true))
	for range 2 {
		check(t, s.Commit(t.Context(), s.Snapshot(false)))
		check(t, s.Maintain(t.Context()))
	}
	check(t, s.Close())
}

func clusterIDOf(t *testing.T, s *spool.Spool) string {
	t.Helper()
	file, err := layout.ReadFile(s, filepath.Join(s.Dir(), layout.MirrorFile))
	check(t, err)
	mirror, err := layout.ParseMirror(file)
	check(t, err)
	return mirror.ClusterID
}
