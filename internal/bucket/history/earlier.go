package history

import (
	"context"
	"errors"
	"slices"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// Opener finds out which states can be opened: their own objects and their layers are intact.
type Opener struct {
	Store  objects.Store
	Codec  format.Codec
	Reader *blocks.Reader
	// Needs selects the directories whose layers count. Nil means all.
	Needs func(format.Dir) bool
}

// Check downloads the layers of a state. With an error, it returns the number of the first state that has the failed layer.
func (o Opener) Check(ctx context.Context, state *format.State) (since int64, _ error) {
	var layers []format.Block
	for _, shard := range state.Shards {
		if o.Needs == nil || slices.ContainsFunc(shard.Dirs, o.Needs) {
			layers = append(layers, shard.Layers...)
		}
	}
	o.Reader.Prefetch(layers)
	for i, layer := range layers {
		if err := o.Reader.Fetch(ctx, layers[i:i+1]); err != nil {
			since, _ = format.ParseDataKey(layer.Object)
			return since, err
		}
	}
	return state.Number, nil
}

// Before returns the newest state below a number that can be opened, or nil. It reads only one of the states that share a
// damaged layer. If many in a row are damaged, as in a copy that was cut off, it bisects the rest.
func (o Opener) Before(ctx context.Context, below int64) (found *format.State, err error) {
	attempts := 64
	var rest []int64
	for l, err := range states(o.Store.List(ctx, format.StatePrefix, fullPage)) {
		switch {
		case err != nil:
			return nil, err
		case l.number >= below:
		case attempts == 0:
			rest = append(rest, l.number)
		default:
			attempts--
			found, below, err = o.try(ctx, l.number)
			if found != nil || err != nil {
				return found, err
			}
		}
	}
	for len(rest) > 0 && err == nil {
		middle := len(rest) / 2
		var state *format.State
		state, _, err = o.try(ctx, rest[middle])
		if state == nil {
			rest = rest[middle+1:]
		} else {
			found = state
			rest = rest[:middle]
		}
	}
	return found, err
}

// try returns a state if it can be opened, and otherwise the number below which one may.
func (o Opener) try(ctx context.Context, number int64) (_ *format.State, below int64, _ error) {
	state, err := Read(ctx, o.Store, o.Codec, number)
	if err == nil {
		number, err = o.Check(ctx, state)
	}
	if errors.Is(err, format.ErrDamaged) || errors.Is(err, objects.ErrNotFound) || err == nil && state.Unfinished {
		return nil, number, nil
	}
	return state, number, err
}
