package cli

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/strict"
	"klogfs/logstore/check"
)

// checkCacheBytes limits the cache of check, which reads each partition of a bucket up to three times.
const checkCacheBytes = 8 << 30

// verifyObjects reports what the listings of a bucket show to be wrong.
func (s *backupSource) verifyObjects(ctx context.Context, acceptsLoss bool, report func(check.Finding)) error {
	if !s.IsBucket() {
		return nil
	}
	problems, err := s.Bucket().State().(*bucket.Disk).Verify(ctx)
	for _, p := range problems {
		if p.Warning || p.Threat && acceptsLoss {
			s.options.Log.Warn(p.Text)
			continue
		}
		f := s.damageOf(p.Text)
		switch {
		case p.Threat:
			f.Recovery = "no repair: change the rule, or give --accept-loss if it is meant to delete the backup"
		case !p.Lost:
			f.Recovery = "no repair: this state can still be restored, but somebody else has changed the bucket"
		}
		report(f)
	}
	return s.reportIfDamage(err, report)
}

// warnOfNewerObjects warns if the backup once had later states. That doesn't matter for an earlier time.
func (s *backupSource) warnOfNewerObjects(ctx context.Context, c *cli.Context) error {
	if !s.IsBucket() || !s.options.AsOf.IsZero() {
		return nil
	}
	warning, err := s.Bucket().State().(*bucket.Disk).NewerObjects(ctx)
	if warning != "" {
		warn(c, "%s", warning)
	}
	return err
}

// reportDamagedFiles reports the files that couldn't be read because of their objects.
func (s *backupSource) reportDamagedFiles(report func(check.Finding)) {
	for _, f := range s.TakeDamage(s.dirs[0]) {
		report(f)
	}
}

// reportIfDamage returns an error, unless it is about a damaged object. Then it reports that.
func (s *backupSource) reportIfDamage(err error, report func(check.Finding)) error {
	if !errors.Is(err, format.ErrDamaged) {
		return err
	}
	report(s.damageOf(err.Error()))
	return nil
}

// damageOf returns a finding about the bucket as a whole.
func (s *backupSource) damageOf(problem string) check.Finding {
	return check.Finding{LogDir: s.dirs[0], Segment: -1, Position: -1, Problem: problem, Recovery: strict.NoRepair, Damage: true}
}
