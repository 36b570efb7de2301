package promises

import (
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// commandLines run one after the other in a workDir. Those at the end change the store.
const commandLines = `klogfs
klogfs --version
klogfs version
klogfs help mount
klogfs nonsense
klogfs --nonsense
klogfs completion bash
klogfs completion nonsense
klogfs man pages
klogfs man
klogfs mount
klogfs mount --isolation nonsense d1,d2 pages
klogfs mount -c nonsense=1 d1,d2 pages
klogfs mount pages d1
klogfs umount pages
klogfs umount
mount.klogfs
mount.klogfs pages d1
mount.fuse.klogfs pages d1
umount.fuse.klogfs pages
klogfs follow
klogfs mirror
klogfs top -n 1 --interval 100ms d1,d2
klogfs top missing
klogfs check d1 d2
klogfs check damaged
klogfs check missing
klogfs check
klogfs cat d1,d2 gzip
klogfs cat d1,d2 gzip --grep long
klogfs cat d1,d2 gzip --grep no-record-has-this
klogfs cat d1,d2 gzip --grep (
klogfs cat d1,d2 missing
klogfs cat damaged gzip
klogfs cat damaged gzip --on-corrupt skip
klogfs cat
klogfs dump-log --files mirror/gzip-0/00000000000000000000.log --print-data-log
klogfs dump-log --files damaged/gzip-0/00000000000000000000.log --deep-iteration
klogfs dump-log --files missing.log
klogfs dump-log
klogfs log-dirs --describe --log-dirs d1,d2
klogfs log-dirs --log-dirs d1,d2
klogfs warm --log-dirs d1,d2
klogfs restore mirror torn
klogfs restore --accept-loss mirror restored
klogfs restore --print-create mirror
klogfs restore damaged not-restored
klogfs restore missing not-restored
klogfs restore
klogfs topic list --log-dirs d1,d2
klogfs topic list
klogfs topic describe --topic state --log-dirs d1,d2
klogfs topic describe --topic missing --log-dirs d1,d2
klogfs groups --list --log-dirs d1,d2
klogfs groups --describe --group billing --log-dirs d1,d2
klogfs groups --describe --group missing --log-dirs d1,d2
klogfs groups --log-dirs d1,d2
klogfs recover d1 d2
klogfs recover logs
klogfs recover missing
klogfs topic create --topic new --partitions 2 --config retention.ms=5 --log-dirs d1,d2
klogfs topic create --topic state --log-dirs d1,d2
klogfs topic create --topic a/b --log-dirs d1,d2
klogfs topic create --log-dirs d1,d2
klogfs topic alter --topic gzip --partitions 3 --log-dirs d1,d2
klogfs topic alter --topic plain --partitions 1 --log-dirs d1,d2
klogfs topic alter --topic gzip --config nonsense=1 --log-dirs d1,d2
klogfs topic delete --topic lz4 --log-dirs d1,d2
klogfs topic delete --topic missing --log-dirs d1,d2
klogfs groups --reset-offsets --group billing --topic gzip:0 --to-earliest --execute --log-dirs d1,d2
klogfs groups --delete --group billing --log-dirs d1,d2
klogfs groups --delete --group missing --log-dirs d1,d2
klogfs delete-records --offset-json-file delete.json --log-dirs d1,d2
klogfs delete-records --offset-json-file missing.json --log-dirs d1,d2
klogfs compact --log-dirs d1,d2
klogfs clean --log-dirs d1,d2`

// TestExitCodes holds the exit codes of some command lines.
func TestExitCodes(t *testing.T) {
	fixture.Long(t)
	dir, now := workDir(t), facts{}
	fixture.WriteFile(t, filepath.Join(dir, "delete.json"), []byte(`{"version":1,"partitions":[{"topic":"gzip","partition":0,"offset":20}]}`))
	for line := range strings.SplitSeq(commandLines, "\n") {
		r := current.try(t, dir, line)
		if strings.Contains(r.stderr, "\ngoroutine ") { // a panic has the exit code of a wrong command line
			t.Errorf("%s has crashed:\n%s", line, r.stderr)
		}
		now.add("%s: exit code %d", line, r.code)
	}
	hold(t, "exit-codes.txt", now)
}
