package promises

import (
	"archive/tar"
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/restore/replay"
	bucketformat "klogfs/internal/bucket/format"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// testdata/promises/write.sh sets these flags.
var (
	writer       = flag.String("writer", "", "first write new archives with this klogfs `binary`")
	writerCommit = flag.String("commit", "", "the `commit` from which -writer was built")
)

// format is a kind of directory that klogfs writes.
type format struct {
	name string
	// marker is the pattern of a file in an archive that has the version.
	marker string
	// version is the version that the current code writes.
	version int
}

var (
	storeFormat  = format{"store", "d1/klogfs.json", layout.MarkerVersion}
	mirrorFormat = format{"mirror", "mirror/mirror.json", layout.MirrorVersion}
	// bucketFormat is the objects of two backups in a bucket.
	bucketFormat = format{"bucket", "bucket/version.json", bucketformat.Version}
	// asideFormat is a mirror with records that the cluster has deleted early.
	asideFormat = format{"aside", "mirror/*-stray/deleted-records.json", aside.Version}
	// transactionsFormat is a store that Kafka's producers have used.
	transactionsFormat = format{"transactions", "data/klogfs.json", layout.MarkerVersion}
	// groupsFormat is a store with saved members of groups.
	groupsFormat = format{"groups", "data/klogfs.json", layout.MarkerVersion}
	// registryFormat is a store whose registry has taken schemas.
	registryFormat = format{"registry", "data/" + layout.SchemaIDsFile, layout.SchemaIDsVersion}
	// serveFormat is the state directory of klogfs serve.
	serveFormat = format{"serve", "state/*/klogfs.json", layout.MarkerVersion}
	// copyFormat is a store that remembers server properties, a copy of its raw/, and a copy that was opened.
	copyFormat = format{"copy", "data/klogfs.json", layout.MarkerVersion}
	// policyFormat is a store that remembers log.cleanup.policy=compact, and a copy of its raw/.
	policyFormat = format{"policy", "data/klogfs.json", layout.MarkerVersion}
	// restoreFormat is an interrupted restore into a running cluster.
	restoreFormat = format{"restore", journalPattern, replay.JournalVersion}
)

// archivePath stands in an archive for the directory in which it was written.
const archivePath = "/archive"

// endings has the ways in which the writer of an archive ends.
var endings = map[string]syscall.Signal{"stopped": syscall.SIGTERM, "killed": syscall.SIGKILL}

// longAgo is the time of the first record and of all files in the archives. It is so old that whatever depends on
// their age has happened already, so the tests do the same in years to come.
var longAgo = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

// TestEveryFormatVersionHasArchives fails if a version was raised without new archives.
func TestEveryFormatVersionHasArchives(t *testing.T) {
	all := []format{
		storeFormat, mirrorFormat, bucketFormat, asideFormat, transactionsFormat, groupsFormat, registryFormat, serveFormat, copyFormat, restoreFormat,
		policyFormat,
	}
	for _, f := range all {
		for version := 1; version <= f.version; version++ {
			for ending := range endings {
				if pattern := fmt.Sprintf("%s-%d-*-%s", f.name, version, ending); len(archives(t, pattern)) == 0 {
					t.Errorf("%s %d has no archive testdata/promises/%s.tar.zst: commit the new version, and run testdata/promises/write.sh %s COMMIT",
						f.name, version, pattern, f.name)
				}
			}
		}
	}
}

// archives returns the names of the archives that match a pattern.
func archives(t *testing.T, pattern string) []string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dataDir(t)), pattern+".tar.zst")
	check(t, err)
	for i, name := range names {
		names[i] = strings.TrimSuffix(name, ".tar.zst")
	}
	return names
}

func dataDir(t *testing.T) string {
	t.Helper()
	return filepath.Join(fixture.Root(t), "testdata", "promises")
}

// unpack returns a directory with the content of an archive.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	return fixture.Unpack(t, "promises/"+archive)
}

// forEach runs a subtest for each archive of a format, with a directory that has its content. make test has only the first.
func (f format) forEach(t *testing.T, test func(t *testing.T, dir string)) {
	t.Helper()
	all := archives(t, f.name+"-*")
	if len(all) == 0 {
		t.Fatalf("there is no archive %s-*", f.name)
	}
	for i, archive := range all {
		t.Run(archive, func(t *testing.T) {
			if i > 0 {
				fixture.Long(t)
			}
			dir := unpack(t, archive)
			if prefix := f.prefix(t, dir); !strings.HasPrefix(archive, prefix) {
				t.Fatalf("by its %s, the name of the archive must begin with %s", f.marker, prefix)
			}
			test(t, dir)
		})
	}
}

// prefix returns how the name of a directory's archive begins: with the format and its version.
func (f format) prefix(t *testing.T, dir string) string {
	t.Helper()
	return fmt.Sprintf("%s-%v-", f.name, documents(t, readFile(t, find(t, dir, f.marker)[0]))[0].(map[string]any)["version"])
}

// find returns the paths in a directory that match a pattern. There must be some.
func find(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dir), pattern)
	check(t, err)
	if len(names) == 0 {
		t.Fatalf("%s has no %s", dir, pattern)
	}
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}

// realPath returns a path as klogfs stores it.
func realPath(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.EvalSymlinks(path)
	check(t, err)
	return path
}

// pack writes a new archive with some subdirectories of dir.
func (f format) pack(t *testing.T, ending, dir string, subdirs ...string) {
	t.Helper()
	if t.Failed() {
		t.FailNow()
	}
	name := f.prefix(t, dir) + *writerCommit + "-" + ending
	if slices.Contains(archives(t, "*"), name) {
		t.Fatalf("the archive %s exists, and must never change", name)
	}
	var packed bytes.Buffer
	z, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	check(t, err)
	w := tar.NewWriter(z)
	for _, subdir := range subdirs {
		check(t, fs.WalkDir(os.DirFS(dir), subdir, func(file string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			h := &tar.Header{Name: path.Join("promises", name, file), Typeflag: tar.TypeDir, Mode: 0o755, ModTime: longAgo}
			var content []byte
			if !entry.IsDir() {
				content = readFile(t, dir, file)
				h.Typeflag, h.Mode, h.Size = tar.TypeReg, 0o644, int64(len(content))
			}
			if bytes.Contains(content, []byte(realPath(t, dir))) {
				t.Fatalf("%s has a path of this machine: replace it with %s", file, archivePath)
			}
			check(t, w.WriteHeader(h))
			_, err = w.Write(content)
			return err
		}))
	}
	check(t, w.Close())
	check(t, z.Close())
	fixture.WriteFile(t, filepath.Join(dataDir(t), name+".tar.zst"), packed.Bytes())
}
