package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"klogfs/internal/backup/aside"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// UnfinishedSetAside returns the directories into which a mirror has yet to move a deleted topic. A mirror notes them before it
// creates them, so all others in an earlier listing are finished.
func (m Medium) UnfinishedSetAside(root string) (dirs []string, _ error) {
	file, err := layout.ReadFile(m.Disk(), filepath.Join(root, layout.MarkerFile))
	if err != nil {
		return nil, layout.IgnoreMissing(err)
	}
	metadata, err := layout.ParseStoreMetadata(file)
	if err != nil {
		return nil, err
	}
	for _, t := range metadata.Topics {
		if t.Aside != "" {
			dirs = append(dirs, filepath.Join(root, t.Aside))
		}
	}
	return dirs, nil
}

// CheckSetAside checks a directory that the mirror in root has set aside. If that is deleted meanwhile, its missing files are no
// damage: then nothing is reported or counted.
func (m Medium) CheckSetAside(ctx context.Context, root string, e aside.Entry, opts check.Options) (check.Summary, error) {
	if f := e.Fragment; f != nil && f.Lost == nil && m.sizeOf(e.Dir, f.Topic) == 0 { // the mirror had only begun to copy
		return check.Summary{}, nil
	}
	report := opts.Found
	var findings []check.Finding
	opts.Found = func(f check.Finding) { findings = append(findings, f) }
	var incomplete error
	if e.Fragment != nil {
		opts.Checked = func(logs []*partition.Log) { incomplete = e.Fragment.CheckLogs(logs) }
	}
	summary, err := check.Run(ctx, []string{e.Dir}, opts)
	if err == nil && summary.Damage == 0 {
		err = cmp.Or(incomplete, m.checkDescription(e))
	}
	if m.isDeleting(root, e) {
		return check.Summary{}, ctx.Err()
	}
	for _, f := range append(findings, m.TakeDamage(e.Dir)...) {
		report(f)
	}
	return summary, err
}

// checkDescription reads the files that a restore needs besides the logs.
func (m Medium) checkDescription(e aside.Entry) error {
	dir := e.Dir
	if e.Reason == aside.Lost && !m.has(filepath.Join(dir, layout.MirrorFile)) { // it has only logs
		return nil
	}
	if err := m.ReadMirror(dir).DescriptionErr; err != nil {
		return fmt.Errorf("read %s: %w", layout.ClusterFile, err)
	}
	_, err := m.Disk().Stat(filepath.Join(dir, layout.MarkerFile))
	return err
}

// isDeleting reports whether a directory is gone, or may be going. A mirror removes an expired topic file by file.
func (m Medium) isDeleting(root string, e aside.Entry) bool {
	if m.IsBucket() {
		return false
	}
	if _, err := m.Disk().Stat(e.Dir); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	expired := e.Reason != aside.DeletedEarly && !e.Until.IsZero() && time.Now().After(e.Until)
	inUse, _ := m.InUse([]string{root})
	return expired && inUse
}
