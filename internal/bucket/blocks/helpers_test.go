package blocks_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/test/s3test"
)

func TestMain(m *testing.M) { s3test.Main(m) }

// backup puts blocks into a bucket in memory.
type backup struct {
	*s3test.Memory
	t *testing.T
	// stored is the size of all objects.
	stored int64
	inodes uint64
}

func newBackup(t *testing.T) *backup { return &backup{Memory: s3test.NewMemory(), t: t} }

func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // never fails
	return b
}

// object stores an object with a block for each content, and returns a piece for each.
func (b *backup) object(contents ...[]byte) (pieces []format.Piece) {
	key := format.NewDataKey(1)
	var object []byte
	for _, content := range contents {
		stored, err := format.Codec{}.Seal(nil, content)
		if err != nil {
			b.t.Fatal(err)
		}
		size := int64(len(content))
		block := format.Block{Object: key, Position: int64(len(object)), Length: int64(len(stored)), Hash: format.HashOf(stored), Plain: size}
		pieces = append(pieces, format.Piece{Block: block, Size: size})
		object = append(object, stored...)
	}
	if err := b.Create(b.t.Context(), key, object, time.Time{}); err != nil {
		b.t.Fatal(err)
	}
	b.stored += int64(len(object))
	return pieces
}

func (b *backup) table(pieces []format.Piece) format.Piece {
	table := b.object(format.AppendPieces(nil, pieces))[0]
	table.Table = true
	table.Size = (&format.File{Pieces: pieces}).Size()
	return table
}

func (b *backup) file(pieces ...format.Piece) *format.File {
	b.inodes++
	return &format.File{Inode: b.inodes, Pieces: pieces}
}

func (b *backup) reader(opts blocks.Options) *blocks.Reader {
	r := blocks.NewReader(b.Memory, format.Codec{}, opts)
	b.t.Cleanup(func() {
		if err := r.Close(); err != nil {
			b.t.Error(err)
		}
	})
	b.ResetCounts()
	return r
}

// readAll reads a file in steps, and compares it.
func (b *backup) readAll(r *blocks.Reader, f *format.File, step int, want []byte) {
	b.t.Helper()
	buffer := make([]byte, step)
	for off := 0; off < len(want); off += step {
		n, err := r.ReadAt(b.t.Context(), f, buffer, int64(off))
		if err != nil && err != io.EOF || !bytes.Equal(buffer[:n], want[off:min(off+step, len(want))]) { //nolint:errorlint // as io.ReaderAt says
			b.t.Errorf("read at %d: got %d wrong bytes, or the error %v", off, n, err)
			return
		}
	}
}

func (b *backup) wantRequests(want int) {
	b.t.Helper()
	if got := b.Counts().Requests; got != want {
		b.t.Errorf("got %d requests, want %d", got, want)
	}
	b.ResetCounts()
}
