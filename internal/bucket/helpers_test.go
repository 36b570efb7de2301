package bucket_test

import (
	"bytes"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/test/s3test"
	"klogfs/logstore/disk"
)

func TestMain(m *testing.M) { s3test.Main(m) }

const root = "s3:/backups/prod"

// writer writes states by hand. Each has new objects for all files and shards, so an earlier state shares nothing with it.
type writer struct {
	*s3test.Memory
	t     *testing.T
	state format.State
	// files has the content by path, and inodes the numbers of files and directories.
	files    map[string]string
	inodes   map[string]uint64
	perShard int
	// keys has the objects of each state.
	keys map[int64][]string
	log  lockedBuffer
}

type lockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), text)
}

func newWriter(t *testing.T, files map[string]string) *writer {
	w := &writer{Memory: s3test.NewMemory(), t: t, files: files, inodes: map[string]uint64{}, perShard: 2, keys: map[int64][]string{}}
	w.Address = "s3://backups/prod"
	w.state.Backup = format.NewID()
	return w
}

func (w *writer) inode(path string) uint64 {
	if w.inodes[path] == 0 {
		w.state.NextInode++
		w.inodes[path] = w.state.NextInode
	}
	return w.inodes[path]
}

// rename renames a file, or a directory with its files.
func (w *writer) rename(from, to string) {
	for path, inode := range maps.Clone(w.inodes) {
		if rest, ok := strings.CutPrefix(path, from); ok && (rest == "" || rest[0] == '/') {
			w.inodes[to+rest] = inode
			if content, isFile := w.files[path]; isFile {
				w.files[to+rest] = content
			}
			w.remove(path)
		}
	}
}

func (w *writer) remove(path string) {
	delete(w.files, path)
	delete(w.inodes, path)
}

// object collects blocks.
type object struct {
	key   string
	bytes []byte
}

func (w *writer) add(o *object, content []byte) format.Block {
	stored, err := format.Codec{}.Seal(nil, content)
	w.check(err)
	b := format.Block{Object: o.key, Position: int64(len(o.bytes)), Length: int64(len(stored)), Hash: format.HashOf(stored), Plain: int64(len(content))}
	o.bytes = append(o.bytes, stored...)
	return b
}

// commit writes the next state. Its objects are, in this order, the state, the content and the layers.
func (w *writer) commit() {
	s := &w.state
	s.Number++
	s.Time = time.Now()
	s.Shards = nil
	s.Files = format.Listing{}
	data := &object{key: format.NewDataKey(s.Number)}
	layers := &object{key: format.NewDataKey(s.Number)}
	byTop := map[string]format.Listing{}
	for path, content := range w.files {
		f := &format.File{Inode: w.inode(path), Modified: s.Time}
		top, _, isBelow := strings.Cut(path, "/")
		if !isBelow {
			f.Tail = []byte(content)
			s.Files[path] = f
			continue
		}
		f.Pieces = []format.Piece{{Block: w.add(data, []byte(content)), Size: int64(len(content))}}
		if byTop[top] == nil {
			byTop[top] = format.Listing{}
		}
		byTop[top][path] = f
		if dir := path[:strings.LastIndex(path, "/")]; dir != top {
			byTop[top][dir] = &format.File{Dir: true, Inode: w.inode(dir)}
		}
	}
	for tops := range slices.Chunk(slices.Sorted(maps.Keys(byTop)), w.perShard) {
		shard := format.Shard{Changed: s.Time}
		listing := format.Listing{}
		for _, top := range tops {
			shard.Dirs = append(shard.Dirs, format.Dir{Name: top, Inode: w.inode(top)})
			maps.Copy(listing, byTop[top])
		}
		shard.Layers = []format.Block{w.add(layers, format.AppendLayer(nil, nil, listing))}
		s.Shards = append(s.Shards, shard)
	}
	sealed, err := format.Codec{}.SealState(s)
	w.check(err)
	w.Overwrite(data.key, data.bytes)
	w.Overwrite(layers.key, layers.bytes)
	w.Overwrite(format.StateKey(s.Number), sealed)
	w.keys[s.Number] = []string{format.StateKey(s.Number), data.key, layers.key}
}

func (w *writer) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *writer) open(follow bool) *bucket.Disk {
	w.t.Helper()
	d, err := bucket.OpenStore(w.t.Context(), w.Memory, bucket.Options{Follow: follow, Log: slog.New(slog.NewTextHandler(&w.log, nil))})
	w.check(err)
	w.t.Cleanup(func() { w.check(d.Close()) })
	return d
}

func (w *writer) openFile(d *bucket.Disk, path string) disk.File {
	w.t.Helper()
	f, err := d.Open(root + "/" + path)
	w.check(err)
	return f
}

func contentOf(f disk.File) (string, error) {
	content, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
	return string(content), err
}

func (w *writer) wantContent(f disk.File, want string) {
	w.t.Helper()
	got, err := contentOf(f)
	info, statErr := f.Stat()
	if got != want || err != nil || info.Size != int64(len(want)) || statErr != nil {
		w.t.Errorf("got %q, %v and the size %d, %v; want %q", got, err, info.Size, statErr, want)
	}
}
