package blocks

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// download gives each block of a request its bytes, or the error that says how it is damaged. It returns the error of a
// request that has failed.
func (r *Reader) download(q request) error {
	r.mu.Lock()
	version, _ := r.versions.Get(q[0].block.Object)
	r.mu.Unlock()
	err := r.readVersion(q, version)
	if err == nil && q.damage() != nil {
		err = r.readOtherVersions(q)
	}
	if err == nil {
		return nil
	}
	for _, d := range q {
		d.err = nil // an intact version may exist
	}
	return Opaque(err)
}

// damage returns the error of the first block that isn't intact.
func (q request) damage() error {
	for _, d := range q {
		if d.err != nil {
			return d.err
		}
	}
	return nil
}

// readVersion reads the range of a request, and takes the blocks that are intact. The others keep their first error.
func (r *Reader) readVersion(q request, version string) error {
	first := &q[0].block
	all, err := r.store.Read(r.ctx, first.Object, version, first.Position, q.length())
	isMissing := errors.Is(err, objects.ErrNotFound)
	if err != nil && !isMissing {
		return err
	}
	for _, d := range q {
		from := min(d.block.Position-first.Position, int64(len(all)))
		stored := all[from:min(from+d.block.Length, int64(len(all)))]
		damage := d.block.Verify(stored)
		switch {
		case d.stored != nil:
		case damage == nil:
			d.stored = bytes.Clone(stored) // so that the cache can free each block alone
			d.err = nil
		case d.err != nil:
		case isMissing:
			d.err = fmt.Errorf("%w: object %s %w", format.ErrDamaged, first.Object, ErrMissing)
		default:
			d.err = damage
		}
	}
	return nil
}

// readOtherVersions looks for the damaged blocks of a request in all versions of their object. A bucket with Object Lock still
// has what was deleted or overwritten.
func (r *Reader) readOtherVersions(q request) error {
	key := q[0].block.Object
	for info, err := range r.store.Versions(r.ctx, key) {
		if err == nil && info.Key == key && info.Version != "" {
			err = r.readVersion(q, info.Version)
			if err != nil && info.Hidden { // it may be intact
				return err
			}
		}
		switch {
		case errors.Is(err, objects.ErrUnavailable), errors.Is(err, objects.ErrArchived), r.ctx.Err() != nil:
			return errors.Join(err, r.ctx.Err())
		case err != nil:
			q.addToDamage(err)
			return nil
		case q.damage() == nil:
			r.useVersion(key, info.Version)
			return nil
		}
	}
	return nil
}

// addToDamage notes why the versions of a damaged object can't be read.
func (q request) addToDamage(cause error) {
	for _, d := range q {
		if d.err != nil {
			d.err = fmt.Errorf("%w; its earlier versions can't be read: %s", d.err, cause.Error())
		}
	}
}

func (r *Reader) useVersion(key, version string) {
	r.warning.Do(func() {
		r.log.Warn("an object was deleted or overwritten: reading its original version, as for any other such object",
			slog.String("bucket", r.store.Name()), slog.String("object", key))
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.versions.Add(key, version, 1)
}
