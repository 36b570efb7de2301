package history

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
)

const (
	// batchBytes is how many stored bytes of layers, or of tables, are fetched together. The reader's cache must hold both.
	batchBytes = 2 << 20
	// queuedTables is how many tables are sorted together, so that neighbors share a request.
	queuedTables = 32 << 10
)

// visitor gets a block, and how many bytes of its content a piece, a table or a layer needs.
type visitor func(b *format.Block, needed int64, isLayer bool)

// walker visits the blocks that states need, with one shard and one batch of tables in memory.
type walker struct {
	reader *blocks.Reader
	// damaged, unless it is nil, gets the error of each damaged layer or table, and the walk goes on.
	damaged func(error)
	// seen has the files that were visited. So a hard link is skipped, and so is a file that a later walk finds unchanged.
	seen   map[fileID]bool
	text   []byte
	tables []format.Piece
}

type fileID struct {
	inode  uint64
	pieces format.Hash
}

func newWalker(reader *blocks.Reader) *walker {
	return &walker{reader: reader, seen: map[fileID]bool{}}
}

func (w *walker) walk(ctx context.Context, state *format.State, visit visitor) error {
	if err := w.files(ctx, state.Files, visit); err != nil {
		return err
	}
	for shards := state.Shards; len(shards) > 0; {
		batch, layers := firstShards(shards)
		shards = shards[len(batch):]
		if err := w.fetch(ctx, layers); err != nil {
			return err
		}
		for i := range batch {
			if err := w.shard(ctx, batch[i].Layers, visit); err != nil {
				return err
			}
		}
	}
	return w.flush(ctx, visit)
}

// firstShards returns a batch of shards, and their layers.
func firstShards(shards []format.Shard) (batch []format.Shard, layers []format.Block) {
	var size int64
	for len(batch) < len(shards) && size < batchBytes {
		for _, layer := range shards[len(batch)].Layers {
			layers = append(layers, layer)
			size += layer.Length
		}
		batch = shards[:len(batch)+1]
	}
	return batch, layers
}

// fetch leaves damage to the read of the block that has it.
func (w *walker) fetch(ctx context.Context, batch []format.Block) error {
	if err := w.reader.Fetch(ctx, batch); !errors.Is(err, format.ErrDamaged) {
		return err
	}
	return nil
}

func (w *walker) shard(ctx context.Context, layers []format.Block, visit visitor) error {
	for i := range layers {
		visit(&layers[i], layers[i].Plain, true)
	}
	listing, err := w.reader.Listing(ctx, layers)
	if err != nil {
		return w.tolerate(err)
	}
	return w.files(ctx, listing, visit)
}

func (w *walker) files(ctx context.Context, listing format.Listing, visit visitor) error {
	for _, f := range listing {
		if len(f.Pieces) == 0 || w.wasSeen(f) {
			continue
		}
		for i := range f.Pieces {
			p := &f.Pieces[i]
			if !p.Table {
				visit(&p.Block, p.Size, false)
				continue
			}
			visit(&p.Block, p.Block.Plain, false)
			w.tables = append(w.tables, *p)
		}
		if len(w.tables) >= queuedTables {
			if err := w.flush(ctx, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *walker) wasSeen(f *format.File) bool {
	w.text = format.AppendPieces(w.text[:0], f.Pieces)
	id := fileID{f.Inode, format.HashOf(w.text)}
	seen := w.seen[id]
	w.seen[id] = true
	return seen
}

// flush visits the pieces of the tables in the queue.
func (w *walker) flush(ctx context.Context, visit visitor) error {
	slices.SortFunc(w.tables, func(a, b format.Piece) int {
		return cmp.Or(cmp.Compare(a.Block.Object, b.Block.Object), cmp.Compare(a.Block.Position, b.Block.Position))
	})
	for len(w.tables) > 0 {
		n := 0
		for size := int64(0); n < len(w.tables) && size < batchBytes; n++ {
			size += w.tables[n].Block.Length
		}
		if err := w.readTables(ctx, w.tables[:n], visit); err != nil {
			return err
		}
		w.tables = w.tables[n:]
	}
	return nil
}

func (w *walker) readTables(ctx context.Context, tables []format.Piece, visit visitor) error {
	batch := make([]format.Block, len(tables))
	for i := range tables {
		batch[i] = tables[i].Block
	}
	if err := w.fetch(ctx, batch); err != nil {
		return err
	}
	for i := range tables {
		pieces, err := w.reader.Flatten(ctx, tables[i:i+1])
		if err := w.tolerate(err); err != nil {
			return err
		}
		for j := range pieces {
			visit(&pieces[j].Block, pieces[j].Size, false)
		}
	}
	return nil
}

func (w *walker) tolerate(err error) error {
	if w.damaged == nil || !errors.Is(err, format.ErrDamaged) {
		return err
	}
	w.damaged(err)
	return nil
}
