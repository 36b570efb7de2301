package interop

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"klogfs/batch"
)

// copyRaw copies raw/ with rsync, as users do. Each segment in the copy must consist of complete
// batches.
func (r *liveReader) copyRaw() {
	out, err := exec.Command("rsync", "-a", "--delete", r.m.point+"/raw/", r.copied).CombinedOutput()
	const vanished = 24 // exit code if files were deleted during the copy
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == vanished {
		err = nil
		r.counts.add("rsync: 24")
	}
	if err != nil && !onlyDeletedTopics(out) {
		r.t.Errorf("%s: rsync: %v\n%s", r.isolation, err, out)
		return
	}
	logs, err := filepath.Glob(filepath.Join(r.copied, "*", "*.log"))
	if err != nil || len(logs) == 0 {
		r.t.Errorf("rsync has copied %d segments, %v", len(logs), err)
	}
	for _, name := range logs {
		raw := "raw/" + strings.TrimPrefix(name, r.copied+"/")
		if bytes.Contains(out, []byte(raw)) {
			continue // its topic was deleted during the copy, and rsync wrote zeros for what it couldn't read
		}
		if err := checkBatches(name); err != nil {
			r.t.Errorf("%s: copy of %s: %v", r.isolation, raw, err)
		}
	}
	r.counts.add("rsync")
}

// onlyDeletedTopics reports whether all errors of rsync are about topics that were deleted while
// it read their directories. Such reads fail with ESTALE.
func onlyDeletedTopics(out []byte) bool {
	for line := range strings.Lines(string(out)) {
		stale := strings.Contains(line, "/raw/"+shortLived) && strings.Contains(line, "Stale file handle")
		summary := strings.Contains(line, "(code 23)") || strings.HasPrefix(line, "IO error encountered")
		vanished := strings.HasPrefix(line, "file has vanished")
		if !stale && !summary && !vanished {
			return false
		}
	}
	return true
}

// checkBatches returns an error unless a file consists of complete, valid batches in the order
// of their offsets.
func checkBatches(name string) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	r, next := bytes.NewReader(b), int64(0)
	s := batch.NewScanner(r, 0, int64(len(b)))
	for s.Next() {
		valid, err := batch.CheckCRC(r, s.Pos(), s.Header())
		if err != nil || !valid || s.Header().BaseOffset < next {
			return errors.Join(fmt.Errorf("invalid batch at %d: valid CRC: %v, offset %d, want at least %d", s.Pos(), valid, s.Header().BaseOffset, next), err)
		}
		next = s.Header().NextOffset()
	}
	if s.Err() != nil || s.End() != int64(len(b)) {
		return errors.Join(fmt.Errorf("the batches end at %d of %d bytes", s.End(), len(b)), s.Err())
	}
	return nil
}
