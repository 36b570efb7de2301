package bucket

import (
	"maps"
	"slices"
	"sync"
	"unsafe"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/base/lru"
	"klogfs/internal/bucket/format"
)

// A shard has the files in some directories at the root. It never changes.
type shard struct {
	files format.Listing
	// paths has the keys of files, sorted.
	paths []string
}

// below returns the paths of everything within a directory.
func (s *shard) below(dir string) []string {
	from, _ := slices.BinarySearch(s.paths, dir+"/")
	to, _ := slices.BinarySearch(s.paths, dir+string(rune('/'+1)))
	return s.paths[from:to]
}

// bytes returns about how much memory the shard needs.
func (s *shard) bytes() (n int64) {
	const perFile = 176
	for path, f := range s.files {
		n += int64(perFile + len(path) + cap(f.Tail) + cap(f.Pieces)*int(unsafe.Sizeof(format.Piece{})))
	}
	return n + perFile
}

// shardCache has the shards that were used last, by the hashes of their layers. So states share the unchanged ones.
type shardCache struct {
	loading singleflight.Group
	mu      sync.Mutex
	loaded  lru.Cache[string, *shard]
}

func newShardCache() *shardCache {
	const limit = 32 << 20 // for about 10,000 partitions
	return &shardCache{loaded: lru.New[string, *shard](limit, nil)}
}

func (c *shardCache) get(key string) *shard {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, _ := c.loaded.Get(key)
	return s
}

func (c *shardCache) add(key string, s *shard) {
	size := s.bytes()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loaded.Add(key, s, size)
}

func keyOf(layers []format.Block) string {
	key := make([]byte, 0, 2*len(format.Hash{}))
	for i := range layers {
		key = append(key, layers[i].Hash[:]...)
	}
	return string(key)
}

// shard returns the shard with an index.
func (d *Disk) shard(t *tree, index int) (*shard, error) {
	t.marks[index].isWanted.Store(true)
	layers := t.Shards[index].Layers
	key := keyOf(layers)
	if s := d.shards.get(key); s != nil {
		return s, nil
	}
	loaded, err, _ := d.shards.loading.Do(key, func() (any, error) {
		d.fetchShardsAhead(t, index)
		files, err := d.blocks.Listing(d.ctx, layers)
		if err != nil {
			return nil, d.explainLayer(t, err)
		}
		s := &shard{files, slices.Sorted(maps.Keys(files))}
		d.shards.add(key, s)
		return s, nil
	})
	if err != nil {
		return nil, err
	}
	return loaded.(*shard), nil
}

// fetchShardsAhead requests the layers of a shard together with those that follow, if the shards before it were wanted.
// Somebody is then going through the partitions.
func (d *Disk) fetchShardsAhead(t *tree, index int) {
	const leastRun, longestRun, growth, mostBytes = 2, 16, 8, 8 << 20
	run := 0
	for run < min(index, longestRun) && t.marks[index-run-1].isWanted.Load() {
		run++
	}
	if run < leastRun {
		return
	}
	end := index
	for room := int64(mostBytes); end < min(index+growth*run, len(t.Shards)) && room > 0; end++ {
		for _, layer := range t.Shards[end].Layers {
			room -= layer.Length
		}
	}
	middle := (index + end) / 2
	if t.marks[index].isRequested.Load() && t.marks[middle].isRequested.Load() { // wait until there are more to join
		return
	}
	var layers []format.Block
	for i := index; i < end; i++ {
		ahead := t.Shards[i].Layers
		if !t.marks[i].isRequested.Swap(true) && d.shards.get(keyOf(ahead)) == nil {
			layers = append(layers, ahead...)
		}
	}
	d.blocks.Prefetch(layers)
}
