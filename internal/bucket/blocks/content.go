package blocks

import (
	"context"
	"fmt"
	"unsafe"

	"klogfs/internal/bucket/format"
)

// content is a decoded block. bytes and err are set when ready is closed.
type content struct {
	ready chan struct{}
	bytes []byte
	err   error
	// users is how many callers may look at bytes. Reader.mu guards it.
	users int
}

// Content returns the content of a block. The caller must not change it.
func (r *Reader) Content(ctx context.Context, b format.Block) ([]byte, error) {
	c, err := r.use(ctx, b, nil) // the caller stays a user for ever
	if err != nil {
		return nil, err
	}
	return c.bytes, nil
}

// use returns the content of a block, which stays valid until release. d is the block's download, or nil.
func (r *Reader) use(ctx context.Context, b format.Block, d *download) (*content, error) {
	r.mu.Lock()
	c := r.useCached(b)
	r.mu.Unlock()
	if c == nil {
		var stored []byte
		var err error
		if d != nil {
			stored, err = d.wait(ctx)
		} else {
			stored, err = r.storedBytes(ctx, b)
		}
		if err != nil {
			return nil, err
		}
		c = r.decode(b, stored)
	}
	<-c.ready
	return c, c.err
}

// useCached returns nil unless a block is decoded, or being decoded. The caller must hold mu.
func (r *Reader) useCached(b format.Block) *content {
	c, found := r.contents.Get(b)
	if found {
		c.users++
	}
	return c
}

// Buffers of these sizes are used again, because new memory is slow.
const (
	leastSpare = 128 << 10
	mostSpares = 4
)

// decode decodes a block, unless another caller has begun that.
func (r *Reader) decode(b format.Block, stored []byte) *content {
	r.mu.Lock()
	c := r.useCached(b)
	if c != nil {
		r.mu.Unlock()
		return c
	}
	c = &content{ready: make(chan struct{}), users: 1}
	buffer := r.takeSpare(b.Plain)
	r.contents.Add(b, c, max(b.Plain, int64(cap(buffer)))+entryBytes)
	r.mu.Unlock()
	c.bytes, c.err = r.codec.Open(buffer, &b, stored)
	if c.err != nil {
		c.err = Opaque(c.err)
	}
	close(c.ready)
	return c
}

// takeSpare returns a buffer that suits a size, or nil. The caller must hold mu.
func (r *Reader) takeSpare(size int64) []byte {
	last := len(r.spare) - 1
	if last < 0 || size < leastSpare {
		return nil
	}
	buffer := r.spare[last]
	r.spare[last] = nil
	r.spare = r.spare[:last]
	if room := int64(cap(buffer)); room < size || room > 2*size {
		return nil
	}
	return buffer
}

// recycle takes the buffer of content that leaves the cache.
func (r *Reader) recycle(_ format.Block, c *content) {
	if c.users == 0 && cap(c.bytes) >= leastSpare && len(r.spare) < mostSpares {
		r.spare = append(r.spare, c.bytes)
	}
}

// release ends a use. served is how many bytes were read by a file which has the whole block.
func (r *Reader) release(b format.Block, c *content, served int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.users--
	if s, found := r.stored.Get(b); found {
		s.served += int64(served)
	}
}

// table returns the pieces of a table. The caller must not change them.
func (r *Reader) table(ctx context.Context, table format.Piece) ([]format.Piece, error) {
	r.mu.Lock()
	pieces, found := r.tables.Get(table)
	r.mu.Unlock()
	if found {
		return pieces, nil
	}
	c, err := r.use(ctx, table.Block, nil)
	if err != nil {
		return nil, err
	}
	defer r.release(table.Block, c, 0)
	pieces, err = format.ParseTable(&table, c.bytes)
	if err != nil {
		return nil, fmt.Errorf("table at %d of object %s: %w", table.Block.Position, table.Block.Object, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tables.Add(table, pieces, int64(cap(pieces))*int64(unsafe.Sizeof(table))+entryBytes)
	return pieces, nil
}

// Flatten returns some pieces with each table replaced by its pieces.
func (r *Reader) Flatten(ctx context.Context, pieces []format.Piece) ([]format.Piece, error) {
	var tables []format.Block
	for i := range pieces {
		if pieces[i].Table {
			tables = append(tables, pieces[i].Block)
		}
	}
	if err := r.Fetch(ctx, tables); err != nil {
		return nil, err
	}
	flat := make([]format.Piece, 0, len(pieces))
	for _, p := range pieces {
		if !p.Table {
			flat = append(flat, p)
			continue
		}
		within, err := r.table(ctx, p)
		if err != nil {
			return nil, err
		}
		flat = append(flat, within...)
	}
	return flat, nil
}

// Listing returns what the layers of a shard list.
func (r *Reader) Listing(ctx context.Context, layers []format.Block) (format.Listing, error) {
	listing := format.Listing{}
	for i, d := range r.start(layers, false) {
		c, err := r.use(ctx, layers[i], d)
		if err != nil {
			return nil, err
		}
		listing, err = listing.Apply(c.bytes)
		r.release(layers[i], c, 0)
		if err != nil {
			return nil, fmt.Errorf("layer at %d of object %s: %w", layers[i].Position, layers[i].Object, err)
		}
	}
	return listing, nil
}
