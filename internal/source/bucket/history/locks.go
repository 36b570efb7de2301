package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/source/bucket/format"
	"klogfs/internal/source/bucket/objects"
)

const parallelLocks = 16

// RenewLocks locks the originals of a state and of its objects until a time, with a request for each. If some are missing,
// it still locks the others.
func RenewLocks(ctx context.Context, store objects.Store, state *format.State, usage Usage, until time.Time) error {
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(parallelLocks)
	stateKey := format.StateKey(state.Number)
	missing := len(usage) + 1
	for _, prefix := range []string{stateKey, format.DataPrefix} {
		for info, err := range originals(store.Versions(ctx, prefix)) {
			if err != nil {
				return cmp.Or(requests.Wait(), err) // a failed lock cancels the listing
			}
			use := usage[info.Key]
			if info.Key == stateKey || use != nil && info.Size >= use.End {
				missing--
				requests.Go(func() error { return store.Lock(ctx, info.Key, info.Version, until) })
			}
		}
	}
	if err := requests.Wait(); err != nil {
		return err
	}
	if missing > 0 {
		return fmt.Errorf("%s: %w: %d of its objects are missing or too short: klogfs check --quick names them", store.Name(), format.ErrDamaged, missing)
	}
	return nil
}
