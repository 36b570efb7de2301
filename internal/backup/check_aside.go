package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"klogfs/internal/backup/aside"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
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

// IsFragment reports whether a directory has only logs that were lost or copied again. Their damage may be the reason for that.
func (m Medium) IsFragment(e aside.Entry) bool {
	return e.Reason == aside.Lost && !m.has(filepath.Join(e.Dir, layout.MirrorFile))
}

// CheckSetAside checks a directory that the mirror in root has set aside. If that is deleted meanwhile, its missing files are no
// damage: then nothing is reported or counted.
func (m Medium) CheckSetAside(ctx context.Context, root string, e aside.Entry, opts check.Options) (check.Summary, error) {
	report := opts.Found
	var findings []check.Finding
	opts.Found = func(f check.Finding) { findings = append(findings, f) }
	summary, err := check.Run(ctx, []string{e.Dir}, opts)
	if err == nil && summary.Damage == 0 {
		err = m.checkDescription(e.Dir)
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
func (m Medium) checkDescription(dir string) error {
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
