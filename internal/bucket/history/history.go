// Package history finds the states of a backup in a bucket, and looks after the objects that they need.
//
//	history.go  the newest state
//	asof.go     the state at a time; timeline.go has the times of all states, and ranges.go sums them up
//	prepare.go  what a writer checks before it writes
//	usage.go    the objects that a state needs
//	earlier.go  the newest state that can be opened
//	walk.go     visits the blocks of a state
//	sweep.go    deletes what has expired
//	locks.go    renews Object Lock
//	newer.go    signs that the newest states are missing
//	archived.go objects that must be thawed
//	verify.go   compares a state with the listings
//
// No key is written twice. So if a key has several versions, the oldest is the original, and a stranger wrote the others.
package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// Errors when a state is looked for.
var (
	// ErrNoBackup is returned when a prefix has no state.
	ErrNoBackup = errors.New("has no backup")
	// ErrTooEarly is returned for a time whose state has expired, or never existed.
	ErrTooEarly = errors.New("has no state")
)

// fullPage is the most keys that one request lists or deletes.
const fullPage = 1000

// Newest returns the newest state.
func Newest(ctx context.Context, store objects.Store, codec format.Codec) (*format.State, error) {
	const attempts = 3 // with a short history, the state can expire between the two requests
	for n := 1; ; n++ {
		number, err := NewestNumber(ctx, store)
		if err != nil {
			return nil, err
		}
		if number == 0 {
			return nil, whyNoBackup(ctx, store)
		}
		state, err := Read(ctx, store, codec, number)
		if n == attempts || !errors.Is(err, objects.ErrNotFound) {
			return state, err
		}
	}
}

// NewestNumber returns the number of the newest state, or 0.
func NewestNumber(ctx context.Context, store objects.Store) (int64, error) {
	const page = 2 // the first key may stand for a folder
	for s, err := range states(store.List(ctx, format.StatePrefix, page)) {
		return s.number, err
	}
	return 0, nil
}

// Read returns the state with a number.
func Read(ctx context.Context, store objects.Store, codec format.Codec, number int64) (*format.State, error) {
	return listed{number: number}.read(ctx, store, codec)
}

// listed is a state in a listing.
type listed struct {
	number  int64
	stored  time.Time
	version string
	hidden  bool
}

func (l listed) read(ctx context.Context, store objects.Store, codec format.Codec) (*format.State, error) {
	version := l.version
	if !l.hasVersions() && !l.hidden {
		version = ""
	}
	object, err := store.Read(ctx, format.StateKey(l.number), version, 0, objects.Whole)
	if err != nil {
		return nil, err
	}
	state, err := codec.OpenState(l.number, object)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", store.Name(), err)
	}
	return state, nil
}

// hasVersions reports whether the bucket kept versions when the state was stored.
func (l listed) hasVersions() bool { return l.version != "" && l.version != "null" }

// states returns the originals of the states in a listing, newest first.
func states(listing iter.Seq2[objects.Info, error]) iter.Seq2[listed, error] {
	return func(yield func(listed, error) bool) {
		for info, err := range originals(listing) {
			if err != nil {
				yield(listed{}, err)
				return
			}
			number, ok := format.ParseStateKey(info.Key)
			if ok && !yield(listed{number: number, stored: info.Stored, version: info.Version, hidden: info.Hidden}, nil) {
				return
			}
		}
	}
}

// originals returns the oldest version of each key in a listing.
func originals(listing iter.Seq2[objects.Info, error]) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		last := ""
		for info, err := range listing {
			if (err != nil || info.Key != last) && !yield(info, err) {
				return
			}
			last = info.Key
		}
	}
}

// first returns the first element of a listing, or the zero value.
func first[T any](listing iter.Seq2[T, error]) (zero T, _ error) {
	for element, err := range listing {
		return element, err
	}
	return zero, nil
}

// isFolder reports whether an object only stands for a folder, as consoles create them.
func isFolder(info objects.Info) bool {
	return info.Size == 0 && (info.Key == "" || strings.HasSuffix(info.Key, "/"))
}

// whyNoBackup returns the error for a prefix without current states.
func whyNoBackup(ctx context.Context, store objects.Store) error {
	noBackup := func(cause string) error { return fmt.Errorf("%s %w: %s", store.Name(), ErrNoBackup, cause) }
	hidden, err := first(states(store.Versions(ctx, format.StatePrefix)))
	if err != nil && !errors.Is(err, objects.ErrDenied) {
		return err
	}
	if hidden.hidden {
		return noBackup("its states were deleted, but the bucket has kept their versions: open it with --as-of and a time before that")
	}
	for info, err := range store.List(ctx, "", fullPage) {
		_, isData := format.ParseDataKey(info.Key)
		_, isState := format.ParseStateKey(info.Key)
		switch {
		case err != nil:
			return err
		case isData, isState, info.Key == format.MarkerKey, info.Key == format.BegunKey:
			return noBackup("its mirror has not committed a state yet, or the objects in " + format.StatePrefix + " were deleted")
		case !isFolder(info):
			return noBackup(fmt.Sprintf("it has other files, such as %q: check the prefix", info.Key))
		}
	}
	return noBackup("it is empty: check the bucket and the prefix")
}
