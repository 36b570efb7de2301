package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
)

// unopenedError is the damage of a state's object or layer. earlier is the newest state before it that can be opened, or nil.
type unopenedError struct {
	error
	earlier *format.State
}

func (e *unopenedError) Unwrap() error { return e.error }

// explain returns the error for the damaged state with a number. If the search fails, the error is no damage.
func explain(ctx context.Context, o history.Opener, number int64, damage error) error {
	earlier, err := o.Before(ctx, number)
	if err != nil {
		return fmt.Errorf("%s; look for an earlier state: %w", damage.Error(), blocks.Opaque(err))
	}
	if earlier == nil {
		return &unopenedError{fmt.Errorf("%w; no earlier state can be opened whole", damage), nil}
	}
	return &unopenedError{fmt.Errorf("%w; the newest state that can be opened is that of --as-of %s", damage, asOf(ctx, o, earlier)), earlier}
}

// asOf returns the arguments of --as-of that open a state. The time must be near the state's own, because it tells what is lost.
func asOf(ctx context.Context, o history.Opener, state *format.State) string {
	own := history.RoundUp(state.Time).UTC()
	timeline, stop := history.NewTimeline(ctx, o.Store, o.Codec, false)
	defer stop()
	at, err := timeline.Before(own, func(s *format.State) bool { return s.Number <= state.Number })
	if err != nil || at.IsZero() || at.Sub(own) > history.MaxSkew {
		return own.Format(time.RFC3339Nano) + " --trust-state-times"
	}
	return at.UTC().Format(time.RFC3339Nano)
}

// newestState is like history.Newest, but explains damage.
func newestState(ctx context.Context, store objects.Store, opts Options) (*format.State, error) {
	if opts.State != nil {
		return opts.State, nil
	}
	state, err := history.Newest(ctx, store, opts.Codec)
	if !errors.Is(err, format.ErrDamaged) {
		return state, err
	}
	reader := blocks.NewReader(store, opts.Codec, blocks.Options{KeepDamage: true})
	defer func() { _ = reader.Close() }() // it has no file
	return nil, explain(ctx, history.Opener{Store: store, Codec: opts.Codec, Reader: reader, Needs: opts.Needs}, format.LastNumber, err)
}

func (d *Disk) opener() history.Opener {
	return history.Opener{Store: d.store, Codec: d.codec, Reader: d.blocks, Needs: d.opts.Needs}
}

// explainLayer is explain for any error of a layer. It searches only once for the same damage.
func (d *Disk) explainLayer(t *tree, err error) error {
	if !errors.Is(err, format.ErrDamaged) {
		return err
	}
	if known, found := d.unopened.Load(err.Error()); found {
		return known.(error)
	}
	explained := explain(d.ctx, d.opener(), t.Number, err)
	if errors.Is(explained, format.ErrDamaged) {
		d.unopened.Store(err.Error(), explained)
	}
	return explained
}

// pointToIntactShards says how to get the later records of other partitions, if the damage of a layer leads to an earlier state.
func (d *Disk) pointToIntactShards(ctx context.Context, err error) {
	damage, ok := errors.AsType[*unopenedError](err)
	if !ok || damage.earlier == nil {
		return
	}
	for _, shard := range d.State().Shards {
		isNeeded := d.opts.Needs == nil || slices.ContainsFunc(shard.Dirs, d.opts.Needs)
		if isNeeded && d.blocks.Fetch(ctx, shard.Layers) == nil {
			cmp.Or(d.opts.Doubts, d.log).Warn("some partitions are intact in the newest state: " +
				"to restore those with their later records, and the others empty, add --as-of now")
			return
		}
	}
}

// FindEarlier returns the newest state that can be opened, and the reason, if that isn't the newest of all. Otherwise it returns nil.
func FindEarlier(ctx context.Context, address string, opts Options) (_ *format.State, reason string, _ error) {
	d, err := Open(ctx, address, opts)
	if err == nil {
		_, err = d.opener().Check(ctx, d.State())
		err = d.explainLayer(d.tree.Load(), err)
		d.pointToIntactShards(ctx, err)
		err = errors.Join(err, d.Close())
	}
	if damage, ok := errors.AsType[*unopenedError](err); ok {
		return damage.earlier, damage.Error(), nil
	}
	return nil, "", err
}
