package keys

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/dustin/go-humanize"

	"klogfs/logstore/disk"
)

// ErrTooMany is returned if an index needs more memory than a Budget without files has left.
var ErrTooMany = errors.New("too many keys")

// Budget limits the memory of all indexes of a store.
type Budget struct {
	limit int64
	used  atomic.Int64
	seed  maphash.Seed

	// disk is nil if there are no temporary files. dir is their directory.
	disk  disk.FS
	dir   string
	files atomic.Int64

	// building limits how many logs are read at a time for the first time.
	building chan struct{}
}

// NewBudget returns a budget of limit bytes of memory. Indexes beyond that are in files in cacheDir
// or, if that is "", in the default directory for temporary files. If d is nil, they fail with ErrTooMany.
func NewBudget(limit int64, d disk.FS, cacheDir string) *Budget {
	if cacheDir == "" {
		cacheDir = os.TempDir()
	}
	const atOnce = 2
	return &Budget{limit: limit, seed: maphash.MakeSeed(), disk: d, dir: cacheDir, building: make(chan struct{}, atOnce)}
}

// slots returns n free slots.
func (b *Budget) slots(n int) (slots, error) {
	size := int64(n) * entrySize
	if b.used.Add(size) <= b.limit {
		return &memorySlots{make([]entry, n), b}, nil
	}
	b.used.Add(-size)
	if b.disk == nil {
		return nil, fmt.Errorf("%w for the %s of all indexes", ErrTooMany, humanize.IBytes(uint64(b.limit)))
	}

	name := filepath.Join(b.dir, fmt.Sprintf("klogfs-keys-%d-%d", os.Getpid(), b.files.Add(1)))
	if err := b.disk.Mkdir(b.dir); err != nil {
		return nil, err
	}
	f, err := b.disk.Create(name)
	if err != nil {
		return nil, err
	}
	return &fileSlots{f: f, at: -1}, b.disk.Remove(name)
}

// slots has the entries of a table, in memory or in a file.
type slots interface {
	get(i int) entry
	set(i int, e entry)
	// err returns an error if any earlier call has failed.
	err() error
	close()
}

type memorySlots struct {
	entries []entry
	budget  *Budget
}

func (m *memorySlots) get(i int) entry    { return m.entries[i] }
func (m *memorySlots) set(i int, e entry) { m.entries[i] = e }
func (m *memorySlots) err() error         { return nil }
func (m *memorySlots) close()             { m.budget.used.Add(-int64(len(m.entries)) * entrySize) }

// fileSlots has slots in a file. Slots that were never written are free. It keeps a block of the
// file in memory, because a search usually continues in the next slot.
type fileSlots struct {
	f      disk.File
	failed error

	block [128 * entrySize]byte
	at    int64 // position of block, or −1 before the first read
}

// slot returns the bytes of a slot.
func (f *fileSlots) slot(i int) []byte {
	pos := int64(i) * entrySize
	if at := pos - pos%int64(len(f.block)); at != f.at {
		n, err := f.f.ReadAt(f.block[:], at)
		if err != nil && !errors.Is(err, io.EOF) {
			f.failed = err
		}
		clear(f.block[n:])
		f.at = at
	}
	return f.block[pos-f.at:][:entrySize]
}

func (f *fileSlots) get(i int) entry {
	b := f.slot(i)
	return entry{binary.LittleEndian.Uint64(b), int64(binary.LittleEndian.Uint64(b[8:])), int64(binary.LittleEndian.Uint64(b[16:]))}
}

func (f *fileSlots) set(i int, e entry) {
	b := f.slot(i)
	binary.LittleEndian.PutUint64(b, e.hash)
	binary.LittleEndian.PutUint64(b[8:], uint64(e.next))
	binary.LittleEndian.PutUint64(b[16:], uint64(e.timestamp))
	if _, err := f.f.WriteAt(b, int64(i)*entrySize); err != nil {
		f.failed = err
	}
}

func (f *fileSlots) err() error { return f.failed }
func (f *fileSlots) close()     { _ = f.f.Close() } // the file has no name and is not needed any more
