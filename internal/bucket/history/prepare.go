package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

const (
	// MaxSkew is how far the writer's clock may be off. It sets the times of states and locks.
	MaxSkew = 5 * time.Minute
	// tolerance is the difference between the two times of a state that rounding and a quick upload explain.
	tolerance = 2 * time.Second
	// mostAhead is how far the number of an object can be above that of the newest state. A writer goes on uploading
	// while it commits.
	mostAhead = 2
)

// Service is what the user has said about the service.
type Service struct {
	// Storage has the changes to what the backup remembers.
	Storage format.Storage
	// SingleWriter promises that no other writer runs, and NoObjectLock that the bucket has no Object Lock.
	SingleWriter, NoObjectLock bool
	// SetWriting, unless it is nil, sets up the store before the first write.
	SetWriting func(storage format.Storage, singleWriter bool)
}

// Prepare checks that a writer can begin or continue a backup, and only then writes the marker. It returns the newest state,
// or nil for a new backup, and whether the bucket has Object Lock. It usually takes three round trips.
func Prepare(ctx context.Context, store objects.Store, codec format.Codec, service Service) (newest *format.State, locks bool, err error) {
	var top listed
	var anything, marker objects.Info
	var listErr, markerErr, statesErr, locksErr error
	var requests sync.WaitGroup
	requests.Go(func() { anything, listErr = first(store.List(ctx, "", 1)) })
	requests.Go(func() { marker, markerErr = first(store.List(ctx, format.MarkerKey, 1)) })
	requests.Go(func() { top, statesErr = first(states(store.Versions(ctx, format.StatePrefix))) })
	requests.Go(func() { locks, locksErr = store.Locks(ctx) })
	requests.Wait()
	if err := cmp.Or(listErr, markerErr, statesErr); err != nil {
		return nil, false, err
	}
	if now := store.Now(); time.Since(now).Abs() > MaxSkew {
		return nil, false, fmt.Errorf("%s: %w", store.Name(), objects.ClockError(now))
	}
	if top.number == 0 && !anything.Stored.IsZero() {
		top.number, err = checkUnused(ctx, store)
	}
	if err == nil && top.number > 0 {
		newest, err = checkContinuation(ctx, store, codec, top)
	}
	if err == nil {
		err = service.checkLocks(store, newest, locks, locksErr)
	}
	if err == nil {
		err = service.probe(ctx, store, newest, locks)
	}
	if err != nil {
		return nil, false, err
	}
	// Only a copy gets its marker after a state. A copy can lack objects, which a sweep finds, so one is due.
	if newest != nil && (marker.Key == "" || marker.Stored.After(newest.Time) || top.stored.Sub(newest.Time) > tolerance) {
		newest.Swept = time.Time{}
	}
	return newest, locks, nil
}

// checkUnused accepts only what a writer leaves that is killed before its first state. If another writer has committed a
// state meanwhile, it returns its number.
func checkUnused(ctx context.Context, store objects.Store) (int64, error) {
	for info, err := range store.List(ctx, "", fullPage) {
		if err != nil {
			return 0, err
		}
		if number, isState := format.ParseStateKey(info.Key); isState {
			return number, nil
		}
		number, isData := format.ParseDataKey(info.Key)
		if isData && number > mostAhead || info.Key == format.BegunKey {
			number, err := NewestNumber(ctx, store)
			if err == nil && number == 0 {
				err = fmt.Errorf("%s: %w: it has data, but no states: put back the objects in %s, or begin a new backup with another prefix",
					store.Name(), format.ErrDamaged, format.StatePrefix)
			}
			return number, err
		}
		if !isData && info.Key != format.MarkerKey && !isFolder(info) {
			return 0, fmt.Errorf("%s has other files, such as %q: choose an empty prefix for a new backup", store.Name(), info.Key)
		}
	}
	return 0, nil
}

// checkContinuation returns the newest state, if a writer can go on from it.
func checkContinuation(ctx context.Context, store objects.Store, codec format.Codec, top listed) (*format.State, error) {
	const remedy = "restore it with --as-of and a time before that, and begin a new backup with another prefix"
	if top.hidden { // writing its number again would make two backups of one
		return nil, fmt.Errorf("%s: %w: its newest state, %s, was deleted or overwritten: %s",
			store.Name(), format.ErrDamaged, format.StateKey(top.number), remedy)
	}
	state, err := Read(ctx, store, codec, top.number)
	switch {
	case errors.Is(err, format.ErrDamaged):
		return nil, fmt.Errorf("%w: %s", err, remedy)
	case err != nil:
		return nil, err
	case state.Number == format.LastNumber:
		return nil, fmt.Errorf("%s: %w: somebody has added the state %s: %s", store.Name(), format.ErrDamaged, format.StateKey(top.number), remedy)
	case !slices.Equal(state.Recipients, codec.Recipients()):
		return nil, fmt.Errorf("%s is encrypted to %s, not to %s: give the same --key-file and --recipient as before, or begin a new backup with another prefix",
			store.Name(), showKeys(state.Recipients), showKeys(codec.Recipients()))
	}
	return state, nil
}

// showKeys shortens public keys, which can have thousands of characters.
func showKeys(keys []string) string {
	const longest = 62
	var shown []string
	for _, key := range keys {
		if len(key) > longest {
			key = key[:longest] + "..."
		}
		shown = append(shown, key)
	}
	return strings.Join(shown, " and ")
}

// checkLocks takes the results of Store.Locks. The user's word counts only if nothing contradicts it.
func (s Service) checkLocks(store objects.Store, newest *format.State, locks bool, err error) error {
	isLocked := locks || newest != nil && !newest.Locked.IsZero()
	switch {
	case isLocked && s.NoObjectLock:
		return fmt.Errorf("%s uses Object Lock, and its locks must be renewed: do without --no-object-lock, "+
			"and use credentials with s3:GetBucketObjectLockConfiguration", store.Name())
	case err == nil, isLocked, errors.Is(err, objects.ErrUnavailable):
		return err
	case s.NoObjectLock:
		return nil
	}
	return fmt.Errorf("%w; if the bucket has no Object Lock, give --no-object-lock", err)
}

// probe tries the permissions and the settings. Later, a writer would repeat a refused request for ever.
func (s Service) probe(ctx context.Context, store objects.Store, newest *format.State, locks bool) error {
	var until time.Time
	if locks {
		until = store.Now().Add(MaxSkew)
	}
	last := cmp.Or(newest, &format.State{Number: 1})
	storage := last.Storage.With(s.Storage)
	if s.SetWriting != nil {
		s.SetWriting(storage, s.SingleWriter)
	}
	err := writeMarker(ctx, store, until, newest == nil)
	if err != nil || storage == (format.Storage{}) && !s.SingleWriter {
		return err
	}
	// The marker has no storage class, and is stored only once. A sweep deletes this empty object.
	key := format.NewDataKey(last.Number)
	if err := store.Create(ctx, key, nil, until); err != nil && !errors.Is(err, objects.ErrExists) {
		return err
	}
	_, err = store.Read(ctx, key, "", 0, objects.Whole)
	return err
}

// writeMarker writes the marker until the store refuses that.
func writeMarker(ctx context.Context, store objects.Store, until time.Time, isNew bool) error {
	for range 2 {
		err := store.Create(ctx, format.MarkerKey, []byte(format.Marker), until)
		if errors.Is(err, objects.ErrExists) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	err := fmt.Errorf("the service of %s ignores conditional writes (If-None-Match), so two mirrors could damage the backup: "+
		"if only one ever runs, give --single-writer", store.Name())
	if isNew {
		err = errors.Join(err, store.Delete(ctx, []string{format.MarkerKey}))
	}
	return err
}
