package backup

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"klogfs/internal/backup/aside"
	"klogfs/logstore/check"
)

// CheckSetAside checks a directory that the mirror in root has set aside. If that is deleted meanwhile, its missing files are no
// damage: then nothing is reported or counted.
func (m Medium) CheckSetAside(ctx context.Context, root string, e aside.Entry, opts check.Options) (check.Summary, error) {
	report := opts.Found
	var findings []check.Finding
	opts.Found = func(f check.Finding) { findings = append(findings, f) }
	summary, err := check.Run(ctx, []string{e.Dir}, opts)
	if m.isDeleting(root, e) {
		return check.Summary{}, ctx.Err()
	}
	for _, f := range append(findings, m.TakeDamage(e.Dir)...) {
		report(f)
	}
	return summary, err
}

// isDeleting reports whether a directory is gone, or may be going. A mirror removes an expired topic file by file.
func (m Medium) isDeleting(root string, e aside.Entry) bool {
	if m.IsBucket() {
		return false
	}
	if _, err := m.Disk().Stat(e.Dir); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	expired := e.Reason == aside.DeletedTopic && !e.Until.IsZero() && time.Now().After(e.Until)
	inUse, _ := m.InUse([]string{root})
	return expired && inUse
}
