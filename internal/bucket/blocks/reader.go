// Package blocks reads the blocks of a backup in a bucket, and the files that consist of them.
//
//	reader.go   the Reader and its memory
//	download.go joins neighbors into requests, and shares them among readers
//	verify.go   verifies what arrives, and looks for an intact version of a changed object
//	content.go  decodes blocks, tables and listings
//	file.go     reads a range of a file
//	ahead.go    notices sequential readers, and works ahead of them
//	spill.go    keeps blocks in a file if they leave the memory before they were used up
//	errors.go   tells what is damaged; outage.go fails at once while the bucket is unavailable
package blocks

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/base/lru"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// DefaultCacheBytes is the default of Options.CacheBytes.
const DefaultCacheBytes = 64 << 20

// Options are the settings of a Reader.
type Options struct {
	// CacheBytes is the memory for stored and decoded blocks together. Requests in flight need up to 24 MiB more.
	CacheBytes int64
	// SpillDir, unless it is "", gets a temporary file of up to SpillBytes, with blocks as they are stored. Without it, a block
	// that many files share may be downloaded for each of them.
	SpillDir   string
	SpillBytes int64
	// KeepDamage requests a damaged block only once. It is for callers that search the damage for its end.
	KeepDamage bool
	// SpillAll also keeps the blocks that were read to their end, for callers that read files again.
	SpillAll bool
	// FailFast makes requests fail at once while the bucket has an outage. One at a time goes on in the background.
	FailFast bool
	// Log gets warnings. It may be nil.
	Log *slog.Logger
}

// Reader reads and caches blocks. It is safe for concurrent use. Without FailFast, each call after a failure tries again.
// None of its errors matches fs.ErrNotExist or an EOF, except for io.EOF at the end of a file.
type Reader struct {
	store objects.Store
	codec format.Codec
	log   *slog.Logger
	// ctx is for work that several callers share, or that no caller waits for yet.
	ctx    context.Context
	cancel context.CancelFunc
	// inFlight limits all requests, and aheadInFlight those that no caller waits for yet.
	inFlight, aheadInFlight *semaphore.Weighted
	streams                 *streams
	spillAll, failFast      bool
	keepDamage              bool
	warning                 sync.Once

	mu        sync.Mutex
	stored    lru.Cache[format.Block, *storedBlock]
	contents  lru.Cache[format.Block, *content]
	tables    lru.Cache[format.Piece, []format.Piece]
	versions  lru.Cache[string, string] // of the objects whose current version is wrong
	spill     *spill
	downloads map[format.Block]*download
	// outage is the last failure to reach the bucket.
	outage *opaqueError
	// failed is its time, or zero if the bucket has answered since. probing is set while probe runs.
	failed  time.Time
	probing bool
	// spare has buffers for decoding.
	spare [][]byte
}

// storedBlock is a verified block as the bucket has it.
type storedBlock struct {
	bytes []byte
	// served counts the bytes of content that were read by a file which has the whole block.
	served int64
}

// entryBytes is about the memory that a cache needs for an entry.
const entryBytes = 256

// NewReader returns a reader for the blocks in a store.
func NewReader(store objects.Store, codec format.Codec, opts Options) *Reader {
	const versionsKept = 4096
	sixteenth := cmp.Or(opts.CacheBytes, DefaultCacheBytes) / 16
	r := &Reader{
		store:         store,
		codec:         codec,
		log:           cmp.Or(opts.Log, slog.New(slog.DiscardHandler)),
		inFlight:      semaphore.NewWeighted(mostInFlight),
		aheadInFlight: semaphore.NewWeighted(mostAheadInFlight),
		streams:       newStreams(4*sixteenth, 3*sixteenth),
		downloads:     map[format.Block]*download{},
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.stored = lru.New(9*sixteenth, r.spillUnlessUsedUp)
	r.contents = lru.New(6*sixteenth, r.recycle)
	r.tables = lru.New[format.Piece, []format.Piece](sixteenth, nil)
	r.versions = lru.New[string, string](versionsKept, nil)
	r.spill = newSpill(opts.SpillDir, opts.SpillBytes, r.log)
	r.keepDamage = opts.KeepDamage
	r.spillAll = opts.SpillAll
	r.failFast = opts.FailFast
	return r
}

// Close ends the requests in flight, and frees the temporary file.
func (r *Reader) Close() error {
	r.cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.spill.close()
}

// Remember puts a copy of a block into the cache. It is for the writer, which has just uploaded the block.
func (r *Reader) Remember(b format.Block, stored []byte) {
	stored = bytes.Clone(stored)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(b, stored)
}

// keep puts a block into the cache. The caller must hold mu.
func (r *Reader) keep(b format.Block, stored []byte) {
	r.stored.Add(b, &storedBlock{bytes: stored}, int64(cap(stored))+entryBytes)
}

func (r *Reader) spillUnlessUsedUp(b format.Block, s *storedBlock) {
	if s.served < b.Plain || r.spillAll {
		r.spill.add(b, s.bytes)
	}
}
