package history

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/objects"
)

// verifyThawed fails unless all of some archived objects can be read. It tries that, because a thawed object keeps its storage class.
func verifyThawed(ctx context.Context, store objects.Store, archived []objects.Info) ([]Problem, error) {
	if len(archived) == 0 {
		return nil, nil
	}
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(32)
	for _, info := range archived {
		if !info.Hidden { // a reader may lack the permission for versions
			info.Version = ""
		}
		g.Go(func() error {
			if err := reading.Err(); err != nil {
				return err
			}
			_, err := store.Read(reading, info.Key, info.Version, 0, 1)
			return err
		})
	}
	found := fmt.Sprintf("GLACIER or DEEP_ARCHIVE has %d of the needed objects", len(archived))
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("%s: %w", found, err)
	}
	return []Problem{{Text: found + ": they can be read only while they are thawed, so copy the backup to another storage class", Warning: true}}, nil
}
