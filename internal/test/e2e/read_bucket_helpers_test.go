package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// handMirror writes an encrypted backup as a mirror does, but commits when the test says so. Its scripts have the backup's
// address in $B, the key in the file key, and only the reader's permissions.
type handMirror struct {
	*s3test.Server
	t      *testing.T
	dir    string
	spool  *spool.Spool
	mirror *logstore.Mirror
	topics int
}

func newHandMirror(t *testing.T) *handMirror {
	require(t, "bash", "/dev/fuse", "cmp")
	h := &handMirror{Server: s3test.Start(t), t: t, dir: t.TempDir()}
	codec, err := format.NewCodec(h.newKey("key"), nil)
	h.check(err)
	h.spool, err = spool.Open(t.Context(), spool.Options{Store: h.Store(t, "prod"), Codec: codec, Dir: t.TempDir(), Limit: 1 << 30})
	h.check(err)
	t.Cleanup(func() { _ = h.spool.Close() })
	h.mirror, err = logstore.OpenMirror(h.spool.Dir(), logstore.MirrorOptions{ClusterID: "AAAAAAAAAAAAAAAAAAAAAg", Disk: h.spool})
	h.check(err)
	t.Cleanup(func() { _ = h.mirror.Close() }) // nothing is committed any more
	t.Cleanup(func() { h.run("test ! -e m/README || klogfs umount --force m") })
	return h
}

func (h *handMirror) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *handMirror) newKey(name string) []byte {
	key, err := age.GenerateX25519Identity()
	h.check(err)
	content := []byte(key.String() + "\n")
	fixture.WriteFile(h.t, h.dir+"/"+name, content)
	return content
}

func (h *handMirror) addTopic(name string, partitions int32) []*partition.Log {
	h.topics++
	logs, err := h.mirror.AddTopic(name, fmt.Sprintf("AAAAAAAAAAAAAAAAA%04dA", h.topics), partitions, nil)
	h.check(err)
	return logs
}

// add appends a batch.
func (h *handMirror) add(log *partition.Log, values ...string) {
	var fetched partition.Fetched
	h.check(fetched.Parse(testbatch.Values(h.t, log.EndOffset(), time.Now().UnixMilli(), values...)))
	h.check(log.AppendFetched(&fetched))
}

// addLines appends batches of 100 records with 200 bytes each, and returns their values as lines.
func (h *handMirror) addLines(log *partition.Log, batches int) string {
	var lines strings.Builder
	random := fixture.Rand(uint64(log.EndOffset()))
	for range batches {
		values := make([]string, 100)
		for i := range values {
			values[i] = fmt.Sprintf("%0136d%016x%016x%016x%016x", log.EndOffset()+int64(i), random.Uint64(), random.Uint64(), random.Uint64(), random.Uint64())
			lines.WriteString(values[i] + "\n")
		}
		h.add(log, values...)
	}
	return lines.String()
}

func (h *handMirror) commit() {
	var snapshot *spool.Snapshot
	h.check(h.mirror.Freeze(func() { snapshot = h.spool.Snapshot(false) }))
	h.check(h.spool.Commit(h.t.Context(), snapshot))
	h.ResetCounts()
}

// largestObject returns the key of the object with the most records.
func (h *handMirror) largestObject() (largest string) {
	for _, key := range h.Bucket.Keys() {
		if len(h.Bucket.Content(key)) > len(h.Bucket.Content(largest)) {
			largest = key
		}
	}
	return largest
}

// run runs a script, and checks that its output matches some patterns. The function exits checks the exit code of a command,
// and await repeats one until it succeeds.
func (h *handMirror) run(script string, patterns ...string) {
	h.t.Helper()
	preamble := "set -euo pipefail\nexport TMPDIR=$PWD KLOGFS_KEY_FILE=key B=" + h.Address("prod")
	for _, variable := range h.ReaderEnv() {
		preamble += " " + usertext.ShellWord(variable)
	}
	preamble += `
exits() { local got=0; "${@:2}" || got=$?; [ $got = $1 ] || { echo "exit code $got of ${*:2}"; exit 1; }; }
await() { for i in $(seq 1200); do eval "$1" && return; sleep 0.1; done; echo "still false: $1"; exit 1; }
`
	out, err := run(h.t, h.dir, preamble+script)
	if err != nil {
		h.t.Fatalf("%s: %v\n%.4000s", script, err, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			h.t.Errorf("%s: the output lacks %q:\n%.4000s", script, pattern, out)
		}
	}
}

func (h *handMirror) wantRequests(work string, most int) {
	h.t.Helper()
	got := h.Counts()
	h.t.Logf("%s: %+v", work, got)
	if got.Requests > most {
		h.t.Errorf("%s takes %d requests, want at most %d", work, got.Requests, most)
	}
	h.ResetCounts()
}
