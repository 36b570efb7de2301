package history

import (
	"context"
	"errors"
	"fmt"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// NewerObjects returns a warning if objects show that the backup had states after its newest one, or else "". newest is the
// number of that state. It usually takes one request.
func NewerObjects(ctx context.Context, store objects.Store, newest int64) (string, error) {
	key, err := store.KeyAfter(ctx, format.DataPrefix, format.DataKeyStart(newest+mostAhead+1))
	number, isData := format.ParseDataKey(key)
	if err != nil || !isData || number <= newest+mostAhead {
		return "", err
	}
	current, err := NewestNumber(ctx, store)
	if err != nil {
		return "", err
	}
	if number <= current+mostAhead { // a mirror has committed meanwhile
		return NewerObjects(ctx, store, current)
	}
	return fmt.Sprintf("%s has objects that are newer than its newest state, such as %s: either it is a copy that was made while "+
		"the mirror ran, or its newest states were deleted; no records can be read from those objects", store.Name(), key), nil
}

// CheckNotDeleted returns format.ErrDamaged if the bucket's versions show that states after the newest one were deleted.
func CheckNotDeleted(ctx context.Context, store objects.Store, newest int64) error {
	next, err := first(states(store.Versions(ctx, format.StateKey(newest+1))))
	if errors.Is(err, objects.ErrDenied) { // a restore needs no versions
		return nil
	}
	if err != nil || !next.hidden {
		return err
	}
	current, err := NewestNumber(ctx, store) // with a short history, a mirror may have deleted it meanwhile
	if err != nil || current > newest {
		return err
	}
	return fmt.Errorf("%s: %w: its states since %s were deleted, but the bucket has kept their versions: give --as-of with the time to restore",
		store.Name(), format.ErrDamaged, show(next.stored))
}
