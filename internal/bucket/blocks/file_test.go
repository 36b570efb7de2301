package blocks_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

const latency = 30 * time.Millisecond

// delay makes each request take latency. In a bubble of synctest, the time then counts round trips.
func (b *backup) delay() {
	b.Hook = func(_ context.Context, _ s3test.Request, do func() error) error {
		time.Sleep(latency)
		return do()
	}
}

func TestReadAtEveryRange(t *testing.T) {
	b := newBackup(t)
	p := b.object([]byte("xxabcxx"), []byte("defg"), []byte("hijXX"), []byte("klm"))
	p[0].Skip = 2
	p[0].Size = 3
	truncated := b.table(p[1:3])
	truncated.Size -= 2
	f := b.file(p[0], truncated, p[3])
	f.Tail = []byte("nop")
	want := bytes.NewReader([]byte("abcdefghijklmnop"))
	r := b.reader(blocks.Options{})
	for off := range int64(18) {
		for size := 1; size < 19; size++ {
			got := make([]byte, size)
			expected := make([]byte, size)
			n, err := r.ReadAt(t.Context(), f, got, off)
			wantN, wantErr := want.ReadAt(expected, off)
			if n != wantN || !errors.Is(err, wantErr) || !bytes.Equal(got, expected) {
				t.Fatalf("%d bytes at %d: got %q, %d, %v, want %q, %d, %v", size, off, got, n, err, expected, wantN, wantErr)
			}
		}
	}
	flat, err := r.Flatten(t.Context(), f.Pieces)
	if err != nil || len(flat) != 4 || flat[2].Size != 3 {
		t.Errorf("Flatten returns %v, %v", flat, err)
	}
}

func TestRandomReadFetchesOnlyItsBlocks(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		b := newBackup(t)
		const size = 1 << 20
		content := noise(1, 8*size)
		pieces := b.object(slices.Collect(slices.Chunk(content, size))...)
		f := b.file(append(pieces, b.object([]byte("a"))[0], b.object([]byte("b"))[0])...)
		b.delay()
		r := b.reader(blocks.Options{})
		for name, off := range map[string]int64{"within a block": 100, "neighbors": 3*size - 10, "three objects": 8*size - 10} {
			begun := time.Now()
			if _, err := r.ReadAt(t.Context(), f, make([]byte, 12), off); err != nil || time.Since(begun) != latency {
				t.Errorf("%s: got %v after %d round trips", name, err, time.Since(begun)/latency)
			}
		}
		time.Sleep(time.Second)
		if got := b.Counts().Downloaded; got > 4*size+1000 {
			t.Errorf("downloaded %d bytes for four large blocks", got)
		}
		b.wantRequests(5)
	})
}

func TestSequentialReadWorksAhead(t *testing.T) {
	for name, layout := range map[string]struct{ block, perObject, objects, step, mostTrips, mostRequests int }{
		"large blocks": {block: 1 << 20, perObject: 16, objects: 4, step: 128 << 10, mostTrips: 14, mostRequests: 40},
		"small pieces": {block: 1000, perObject: 1, objects: 1000, step: 500, mostTrips: 50, mostRequests: 1010},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				b := newBackup(t)
				content := noise(1, layout.block*layout.perObject*layout.objects)
				var pieces, tables []format.Piece
				for object := range slices.Chunk(content, layout.block*layout.perObject) {
					pieces = append(pieces, b.object(slices.Collect(slices.Chunk(object, layout.block))...)...)
				}
				for some := range slices.Chunk(pieces, len(pieces)/4) {
					tables = append(tables, b.table(some))
				}
				b.delay()
				begun := time.Now()
				b.readAll(b.reader(blocks.Options{}), b.file(tables...), layout.step, content)
				trips := int(time.Since(begun) / latency)
				if got := b.Counts(); trips > layout.mostTrips || got.Requests > layout.mostRequests || got.Downloaded != b.stored {
					t.Errorf("got %d round trips and %+v for %d stored bytes", trips, got, b.stored)
				}
			})
		})
	}
}

func TestOneRoundTripForEachLaterFile(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		b := newBackup(t)
		content := noise(1, 1<<20)
		var files []*format.File
		for range 40 {
			files = append(files, b.file(b.object(slices.Collect(slices.Chunk(content, 256<<10))...)...))
		}
		b.delay()
		r := b.reader(blocks.Options{})
		b.readAll(r, files[0], 64<<10, content)
		begun := time.Now()
		for _, f := range files[1:] {
			b.readAll(r, f, 64<<10, content)
		}
		if trips := int(time.Since(begun) / latency); trips >= len(files) || b.Counts().Downloaded != b.stored {
			t.Errorf("got %d round trips and %+v for %d stored bytes", trips, b.Counts(), b.stored)
		}
	})
}

func TestConcurrentReadersShareDownloads(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		b := newBackup(t)
		content := noise(1, 1<<20)
		f := b.file(b.object(content)...)
		b.delay()
		r := b.reader(blocks.Options{})
		impatient, cancel := context.WithTimeout(t.Context(), latency/2)
		defer cancel()
		var readers sync.WaitGroup
		for range 8 {
			readers.Go(func() { b.readAll(r, f, 1<<16, content) })
		}
		if _, err := r.ReadAt(impatient, f, make([]byte, 1), 0); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a reader that gives up gets %v", err)
		}
		readers.Wait()
		b.wantRequests(1)
	})
}

// A restore reads one partition after the other. Each has a piece in every commit, and a large file of its own.
func TestSharedBlocksAreDownloadedOnce(t *testing.T) {
	const partitions, perBlock, commits, size, cache = 1000, 100, 12, 256, 256 << 10
	b := newBackup(t)
	files := make([]*format.File, partitions)
	contents := make([][]byte, partitions)
	for i := range files {
		files[i] = b.file()
		if i%100 == 0 {
			contents[i] = noise(byte(i/100), cache)
			files[i].Pieces = b.object(slices.Collect(slices.Chunk(contents[i], 16<<10))...)
		}
	}
	for commit := range commits {
		all := noise(byte(100+commit), partitions*size)
		shared := b.object(slices.Collect(slices.Chunk(all, perBlock*size))...)
		for i, f := range files {
			f.Pieces = append(f.Pieces, format.Piece{Block: shared[i/perBlock].Block, Skip: int64(i % perBlock * size), Size: size})
			contents[i] = append(contents[i], all[i*size:][:size]...)
		}
	}
	r := b.reader(blocks.Options{CacheBytes: cache, SpillDir: t.TempDir(), SpillBytes: 4 * cache})
	for i, f := range files {
		b.readAll(r, f, 64<<10, contents[i])
	}
	if got := b.Counts().Downloaded; got != b.stored {
		t.Errorf("downloaded %d bytes of %d", got, b.stored)
	}
}

func TestSpill(t *testing.T) {
	for name, c := range map[string]struct {
		dir      string
		bytes    int64
		wantOnce bool
	}{"large": {t.TempDir(), 8 << 20, true}, "small": {t.TempDir(), 300 << 10, false}, "broken": {t.TempDir() + "/missing", 8 << 20, false}} {
		t.Run(name, func(t *testing.T) {
			b := newBackup(t)
			content := noise(1, 4<<20)
			f := b.file(b.object(slices.Collect(slices.Chunk(content, 64<<10))...)...)
			r := b.reader(blocks.Options{CacheBytes: 1 << 20, SpillDir: c.dir, SpillBytes: c.bytes, SpillAll: true})
			b.readAll(r, f, 50_000, content)
			b.readAll(r, f, 50_000, content)
			if got := b.Counts().Downloaded; (got == b.stored) != c.wantOnce {
				t.Errorf("downloaded %d bytes of %d", got, b.stored)
			}
		})
	}
}

func TestContentOutlivesTheCache(t *testing.T) {
	b := newBackup(t)
	content := noise(1, 4<<20)
	pieces := b.object(slices.Collect(slices.Chunk(content, 256<<10))...)
	r := b.reader(blocks.Options{CacheBytes: 1 << 20})
	first, err := r.Content(t.Context(), pieces[0].Block)
	b.readAll(r, b.file(pieces...), 64<<10, content)
	if err != nil || !bytes.Equal(first, content[:256<<10]) {
		t.Errorf("the content has changed, or %v", err)
	}
}

func TestRememberedBlockNeedsNoRequest(t *testing.T) {
	b := newBackup(t)
	piece := b.object([]byte("abc"))[0]
	r := b.reader(blocks.Options{})
	stored := b.Content(piece.Block.Object)
	r.Remember(piece.Block, stored)
	clear(stored)
	if got, err := io.ReadAll(io.NewSectionReader(readerAt{t.Context(), r, b.file(piece)}, 0, 10)); string(got) != "abc" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	b.wantRequests(0)
}

type readerAt struct {
	ctx context.Context
	r   *blocks.Reader
	f   *format.File
}

func (a readerAt) ReadAt(p []byte, off int64) (int, error) { return a.r.ReadAt(a.ctx, a.f, p, off) }
