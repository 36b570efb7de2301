package restore

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/check"
)

// atOnce returns how many partitions are read at a time. They wait for the disk, or much longer for a bucket.
func (b *input) atOnce() int {
	const forBucket = 24
	if !b.medium.IsBucket() {
		return 4 * runtime.GOMAXPROCS(0)
	}
	return max(forBucket, runtime.GOMAXPROCS(0))
}

// shellDirs returns log directories as a word of a shell.
func shellDirs(dirs ...string) string { return usertext.ShellPath(location.Join(dirs)) }

// damagedObjects returns the files whose objects were found damaged since the last call.
func (b *input) damagedObjects() []check.Finding { return b.medium.TakeDamage(b.store.LogDirs()[0]) }

// runSteps runs steps until one fails. No step follows one that has misread the bucket, even if it has forgiven that.
func (r *restore) runSteps(ctx context.Context, steps []func(context.Context) error) error {
	for _, step := range steps {
		if err := r.vouch(step(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// vouch returns the error of a step, unless the bucket has a better one.
func (r *restore) vouch(err error) error {
	if failure := r.Medium.Failure(); failure != nil || !r.Medium.IsBucket() {
		return cmp.Or(failure, err)
	}
	if !r.checked && err == nil {
		return nil // the check reports the damage
	}
	for _, f := range r.damagedObjects() {
		if r.needs(&f) && !r.skipped[f.Path()] && !r.skipped[filepath.Dir(f.Path())] {
			r.Damaged(f)
			err = ErrDamaged
		}
	}
	return err
}

// needs reports whether a damaged file belongs to what is restored.
func (r *restore) needs(f *check.Finding) bool {
	p := r.partOf(f)
	if p == nil {
		return f.TopicPartition == ""
	}
	return f.Segment < 0 || p.log.Includes(f.Segment, f.Position)
}

// checkStateOrder refuses an earlier state than the cluster may have got. Groups and settings would go back.
func (r *round) checkStateOrder(context.Context) error {
	if !r.Medium.IsBucket() {
		return nil
	}
	j := r.journal
	number := r.Medium.Bucket().State().State().Number
	if !r.EarlierState.IsZero() {
		if number < j.StateNumber || j.StateNumber == 0 && (j.Resumes || j.Round > 0) { // earlier releases have saved no number
			return replay.Refuse("the cluster may already have a later state than that: keep what it has, or put the damaged objects back")
		}
		text := "the newest state of the backup is damaged: all is missing that came after " + r.EarlierState.Format(time.RFC3339)
		r.noted.Add(checklist.Item{Kind: checklist.Differs, Subject: "earlierState", Text: text, Blocks: r.opts.HoldBack})
	}
	j.StateNumber = max(j.StateNumber, number)
	return nil
}

// inReadingOrder puts the small partitions of a bucket first. They share blocks, which large ones would push out of the cache.
func (b *input) inReadingOrder(parts []*part) []*part {
	if !b.medium.IsBucket() {
		return parts
	}
	const small = 4 << 20
	var first, last []*part
	for _, p := range parts {
		if size, _ := p.log.Size(); size < small {
			first = append(first, p)
		} else {
			last = append(last, p)
		}
	}
	return append(first, last...)
}

// warnOfSmallCache warns if bytes that are read twice may not fit into the cache of a bucket.
func (r *restore) warnOfSmallCache(bytes int64) {
	if r.Medium.IsBucket() && bytes > r.CacheBytes {
		r.Warn(fmt.Sprintf("%s are read twice, and may be downloaded twice, because the cache takes only %s, at most a quarter of the free space: "+
			"see --cache-dir and --cache-size", humanize.Bytes(uint64(bytes)), humanize.Bytes(uint64(r.CacheBytes))))
	}
}
