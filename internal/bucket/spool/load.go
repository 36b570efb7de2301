package spool

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
)

// load creates the nodes of a state, which may be nil.
func (s *Spool) load(ctx context.Context, state *format.State) error {
	if state == nil {
		return nil
	}
	var requests errgroup.Group
	requests.Go(func() error {
		warning, err := history.NewerObjects(ctx, s.opts.Store, state)
		if warning != "" {
			s.opts.Log.Warn(warning)
		}
		return err
	})
	requests.Go(func() error { return s.loadFiles(ctx, state) })
	return requests.Wait()
}

func (s *Spool) loadFiles(ctx context.Context, state *format.State) error {
	const shardsAtOnce = 32
	byInode := map[uint64]*node{}
	for some := range slices.Chunk(state.Shards, shardsAtOnce) {
		var layers []format.Block
		for _, sh := range some {
			layers = append(layers, sh.Layers...)
		}
		if err := s.reader.Fetch(ctx, layers); err != nil {
			return err
		}
		for _, sh := range some {
			if err := s.loadShard(ctx, sh, byInode); err != nil {
				return err
			}
		}
	}
	return s.addNodes(state.Files, byInode)
}

func (s *Spool) loadShard(ctx context.Context, stored format.Shard, byInode map[uint64]*node) error {
	sh := &shard{dirs: stored.Dirs, layers: stored.Layers, changed: stored.Changed}
	var files format.Listing
	for i, layer := range stored.Layers {
		text, err := s.reader.Content(ctx, layer)
		if err != nil {
			return err
		}
		if files, err = files.Apply(text); err != nil {
			return fmt.Errorf("object %s: %w", layer.Object, err)
		}
		if i == 0 {
			sh.base = files
		}
	}
	for _, d := range stored.Dirs {
		s.root.add(d.Name, &node{inode: d.Inode, children: map[string]*node{}})
	}
	s.shards = append(s.shards, sh)
	return s.addNodes(files, byInode)
}

func (s *Spool) addNodes(files format.Listing, byInode map[uint64]*node) error {
	for _, name := range slices.Sorted(maps.Keys(files)) { // directories come before their files
		f := files[name]
		dir, base := path.Split(name)
		parent := s.root.find(dir)
		if parent == nil || !parent.isDir() || parent.children[base] != nil {
			return fmt.Errorf("%w: %s has no place in its directory", format.ErrDamaged, name)
		}
		n := byInode[f.Inode]
		if n == nil {
			n = &node{inode: f.Inode, modified: f.Modified, size: f.Size(), pieces: slices.Clip(f.Pieces), tail: slices.Clip(f.Tail)}
			n.inline = s.inlineLimit(parent, base)
			byInode[f.Inode] = n
		}
		if f.Dir {
			n.children = map[string]*node{}
		}
		parent.add(base, n)
		if len(n.pieces) >= mergeCount {
			s.grown[n] = true
		}
	}
	return nil
}
