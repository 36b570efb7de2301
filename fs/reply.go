package fs

import (
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/logstore/view"
)

// reply is the answer to a read. It is written directly from memory; go-fuse would otherwise move
// it through a pipe.
type reply struct {
	b   []byte
	buf *view.Bytes // holds b; may be nil
}

var (
	_ fuse.ReadResult = reply{}
	_ interface {
		Slices() ([][]byte, fuse.Status)
	} = reply{}
)

// Bytes returns the data.
func (r reply) Bytes([]byte) ([]byte, fuse.Status) { return r.b, fuse.OK }

// Slices returns the data, which go-fuse writes without a copy.
func (r reply) Slices() ([][]byte, fuse.Status) { return [][]byte{r.b}, fuse.OK }

// Size returns the length in bytes.
func (r reply) Size() int { return len(r.b) }

// Done is called after the reply was written.
func (r reply) Done() {
	release(r.buf)
}

func release(buf *view.Bytes) {
	if buf != nil {
		buf.Release()
	}
}

// slice returns the reply to a read of a file that is in memory.
func slice(file []byte, dest []byte, off int64) reply {
	rest := file[min(off, int64(len(file))):]
	return reply{b: rest[:min(len(dest), len(rest))]}
}
