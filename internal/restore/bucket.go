package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/backup/status"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket/strict"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// medium is the disk of a backup. A directory may change at any time. A bucket shows one state, until it is renewed.
type medium struct {
	disk disk.FS
	// bucket is nil for a directory.
	bucket *strict.Disk
	// flags is Options.SourceFlags.
	flags string
}

func (o *Options) newMedium() medium {
	if o.Disk == nil {
		return medium{disk: disk.OS{}} //nolint:forbidigo // the default
	}
	bucket, _ := o.Disk.(*strict.Disk)
	return medium{disk: o.Disk, bucket: bucket, flags: o.SourceFlags}
}

// failure returns the reason if the bucket couldn't be read. It explains any other error, and voids any result.
func (m medium) failure() error {
	if m.bucket == nil {
		return nil
	}
	return m.bucket.Err()
}

// renew shows what the mirror has committed since. No store may be open.
func (m medium) renew(ctx context.Context) error {
	if m.bucket == nil {
		return nil
	}
	return m.bucket.Renew(ctx)
}

// pause waits until it is worth looking at the status of a mirror again. No store may be open in a bucket.
func (m medium) pause(ctx context.Context, forDirectory time.Duration) error {
	const forBucket = time.Second // each look costs requests
	if m.bucket == nil {
		return timelimit.Sleep(ctx, forDirectory)
	}
	if err := timelimit.Sleep(ctx, forBucket); err != nil {
		return err
	}
	return m.renew(ctx)
}

// commitDelay returns how much later than in a directory the status of a mirror can be seen.
func (m medium) commitDelay() time.Duration {
	if m.bucket == nil {
		return 0
	}
	return time.Minute
}

// mayBeStalled reports whether the mirror of a bucket hasn't said that it has stopped, however long ago that was. No lock
// tells whether it is dead, or has records that it can't commit.
func (m medium) mayBeStalled(dir string) bool {
	if m.bucket == nil {
		return false
	}
	var written status.Status
	file, err := layout.ReadFile(m.disk, filepath.Join(m.lockedDir(dir), layout.MirrorStatusFile))
	if err == nil {
		err = json.Unmarshal(file, &written)
	}
	return err != nil || written.Running
}

// atOnce returns how many partitions are read at a time. They wait for the disk, or much longer for a bucket.
func (m medium) atOnce() int {
	const forBucket = 24
	if m.bucket == nil {
		return 4 * runtime.GOMAXPROCS(0)
	}
	return max(forBucket, runtime.GOMAXPROCS(0))
}

// shellDirs returns log directories as a word of a shell.
func shellDirs(dirs ...string) string { return usertext.ShellPath(location.Join(dirs)) }

// damagedObjects returns the files whose objects were found damaged since the last call.
func (b *backup) damagedObjects() []check.Finding {
	if b.bucket == nil {
		return nil
	}
	return b.bucket.TakeDamage(b.store.LogDirs()[0])
}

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
	if failure := r.failure(); failure != nil || r.bucket == nil {
		return cmp.Or(failure, err)
	}
	if !r.checked && err == nil {
		return nil // the check reports the damage
	}
	for _, f := range r.damagedObjects() {
		if r.needs(&f) && !r.skipped[f.Path()] {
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

// inReadingOrder puts the small partitions of a bucket first. They share blocks, which large ones would push out of the cache.
func (m medium) inReadingOrder(parts []*part) []*part {
	if m.bucket == nil {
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
	if r.bucket != nil && bytes > r.CacheBytes {
		r.Warn(fmt.Sprintf("%s are read twice, and may be downloaded twice, because the cache takes only %s, at most a quarter of the free space: "+
			"see --cache-dir and --cache-size", humanize.Bytes(uint64(bytes)), humanize.Bytes(uint64(r.CacheBytes))))
	}
}
