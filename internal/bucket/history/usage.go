package history

import (
	"context"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
)

// Usage has the objects that a state needs, by key. It takes about 100 bytes for each.
type Usage map[string]*Use

// Use says how much of an object a state needs.
type Use struct {
	// Bytes is the stored size of the blocks that are needed, and End is where the last one ends.
	Bytes, End int64
	// Partly is set if one of these blocks has content that is not needed.
	Partly bool
	// Files is set unless only layers are needed.
	Files bool
}

// UsageOf returns the objects that a state needs. It reads all layers and tables.
func UsageOf(ctx context.Context, reader *blocks.Reader, state *format.State) (Usage, error) {
	return usageOf(ctx, newWalker(reader), state)
}

func usageOf(ctx context.Context, w *walker, state *format.State) (Usage, error) {
	type blockID struct {
		object   *Use
		position int64
	}
	usage := Usage{}
	// unclaimed has the blocks with content that no piece has needed so far. Different files never share content.
	unclaimed := map[blockID]int64{}
	err := w.walk(ctx, state, func(b *format.Block, needed int64, isLayer bool) {
		use := usage[b.Object]
		if use == nil {
			use = new(Use)
			usage[b.Object] = use
		}
		use.End = max(use.End, b.Position+b.Length)
		use.Files = use.Files || !isLayer
		id := blockID{use, b.Position}
		left, known := unclaimed[id]
		if !known {
			left = b.Plain
			use.Bytes += b.Length
		}
		if left > needed {
			unclaimed[id] = left - needed
		} else {
			delete(unclaimed, id)
		}
	})
	if err != nil {
		return nil, err
	}
	for id := range unclaimed {
		id.object.Partly = true
	}
	return usage, nil
}
