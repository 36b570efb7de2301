package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// TestVim edits the value of a key and the configuration of a topic with vim. If a line of the configuration is deleted,
// vim reports an error.
func TestVim(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "vim")
	dir := t.TempDir()
	point := mount(t, "--create", filepath.Join(dir, "store"))
	typed := filepath.Join(dir, "typed")
	if err := os.WriteFile(typed, []byte(":%s/one/two/\n:w\n:q\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustRun(t, point, "mkdir topics/t; echo cleanup.policy=compact > topics/t/config; echo one > topics/t/keys/k")
	mustRun(t, point, "vim -u NONE -N -s "+typed+" topics/t/keys/k < /dev/null > /dev/null 2>&1; grep -x two topics/t/keys/k; [ \"$(ls -A topics/t/keys)\" = k ]")
	mustRun(t, point, "mkdir topics/u; echo flush.ms=1 > topics/u/config; sed s/one/flush.ms=1/\\;s/two/flush.ms=2/ "+typed+" > "+typed+"2")
	mustRun(t, point, "vim -u NONE -N -s "+typed+"2 topics/u/config < /dev/null > ../out 2>&1; ! grep E667 ../out; grep -x flush.ms=2 topics/u/config; [ $(ls -A topics/u | wc -l) = 14 ]")
	mustRun(t, point, `! vim -u NONE -N -es -V1 -c d -c wq topics/u/config < /dev/null > ../out 2>&1 || exit 1
		grep 'Close failed' ../out && grep -x flush.ms=2 topics/u/config && grep -F '(flush.ms=)' errors`)
}
