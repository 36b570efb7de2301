package client

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/schema"
)

const (
	// maxCache is the most bytes that the files of all registries take together.
	maxCache = 64 << 20
	// blockSize is the unit in which files take space.
	blockSize = 4096
)

// A cache keeps each schema in the file root/registry-HASH/ID.schema. Several processes can share it.
type cache struct {
	root, dir string
	limit     int64
	log       *slog.Logger

	mu sync.Mutex
	// free is how many bytes may be written until the files are measured again.
	free   int64
	warned bool
}

// cacheFile is the content of a file.
type cacheFile struct {
	Schema *schema.Schema `json:"schema"`
	// Key is Schema.Key.
	Key *schema.Schema `json:"key,omitempty"`
	Sum string         `json:"sum"`
}

func checksum(id fmt.Stringer, s *schema.Schema) string {
	if s.Key != nil {
		return fmt.Sprintf("%s:%x:%x", id, s.Sum(), s.Key.Sum())
	}
	return fmt.Sprintf("%s:%x", id, s.Sum())
}

// newCache returns the cache for the URLs and users in identity.
func newCache(root string, identity []string, log *slog.Logger) *cache {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", identity))
	return &cache{
		root: root, dir: filepath.Join(root, fmt.Sprintf("registry-%x", sum[:16])),
		limit: maxCache, log: log,
	}
}

func (c *cache) path(id fmt.Stringer) string { return filepath.Join(c.dir, id.String()+".schema") }

// get returns nil if the file is missing or damaged.
func (c *cache) get(id fmt.Stringer) *schema.Schema {
	f, err := os.Open(c.path(id))
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	var content cacheFile
	err = json.NewDecoder(io.LimitReader(f, c.limit)).Decode(&content)
	if err != nil || content.Schema == nil {
		return nil
	}
	content.Schema.Key = content.Key
	if content.Sum != checksum(id, content.Schema) {
		return nil
	}
	return content.Schema
}

// put saves a schema. It logs the first failure.
func (c *cache) put(id fmt.Stringer, s *schema.Schema) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.save(id, s); err != nil && !c.warned {
		c.warned = true
		c.log.Warn("schemas can't be cached, so they are available only while the registry answers",
			slog.String("dir", c.root), slog.Any("error", err))
	}
}

func (c *cache) save(id fmt.Stringer, s *schema.Schema) error {
	if old := c.get(id); old != nil && checksum(id, old) == checksum(id, s) {
		return os.Chtimes(c.path(id), time.Time{}, time.Now()) // for evict
	}
	// On a full disk, an outdated file must not stay.
	if err := os.Remove(c.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := json.Marshal(cacheFile{s, s.Key, checksum(id, s)})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	if err := replaceFile(c.path(id), data); err != nil {
		return err
	}
	if c.free -= diskSize(int64(len(data))); c.free < 0 {
		return c.evict()
	}
	return nil
}

// replaceFile writes a file atomically. It doesn't sync, because get recognizes a file that a crash has damaged.
func replaceFile(path string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = cmp.Or(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

func diskSize(size int64) int64 { return (size/blockSize + 1) * blockSize }

// evict deletes the least recently used files, including temporary ones, until a quarter of the cache is free.
func (c *cache) evict() error {
	names, err := fs.Glob(os.DirFS(c.root), "registry-*/*.schema*")
	if err != nil {
		return err
	}
	type file struct {
		fs.FileInfo
		path string
	}
	var files []file
	c.free = c.limit
	for _, name := range names {
		path := filepath.Join(c.root, name)
		if info, err := os.Lstat(path); err == nil { // Another process may have deleted it.
			files, c.free = append(files, file{info, path}), c.free-diskSize(info.Size())
		}
	}
	slices.SortFunc(files, func(a, b file) int { return a.ModTime().Compare(b.ModTime()) })
	for _, f := range files {
		if c.free >= c.limit/4 {
			break
		}
		if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		c.free += diskSize(f.Size())
		_ = os.Remove(filepath.Dir(f.path)) // fails unless the directory is empty
	}
	return nil
}
