package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

const parallelLocks = 16

// RenewLocks locks the originals of a state and of its objects until a time, with a request for each. If some are damaged,
// or can't be locked, it still locks the others.
func RenewLocks(ctx context.Context, store objects.Store, reader *blocks.Reader, state *format.State, until time.Time) error {
	var damage error
	w := newWalker(reader)
	w.damaged = func(err error) { damage = err }
	usage, err := usageOf(ctx, w, state)
	if err != nil {
		return err
	}
	var requests errgroup.Group
	requests.SetLimit(parallelLocks)
	stateKey := format.StateKey(state.Number)
	missing := len(usage) + 1
	for _, prefix := range []string{stateKey, format.DataPrefix} {
		for info, err := range originals(store.Versions(ctx, prefix)) {
			if err != nil {
				return cmp.Or(requests.Wait(), err)
			}
			use := usage[info.Key]
			if info.Key == stateKey || use != nil && info.Size >= use.End {
				missing--
				requests.Go(func() error { return store.Lock(ctx, info.Key, info.Version, until) })
			}
		}
	}
	if err := cmp.Or(requests.Wait(), damage); err != nil {
		return err
	}
	if missing > 0 {
		return fmt.Errorf("%s: %w: %d of its objects are missing or too short: klogfs check --quick names them", store.Name(), format.ErrDamaged, missing)
	}
	return nil
}
