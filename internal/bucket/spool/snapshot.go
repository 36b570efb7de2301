package spool

import (
	"maps"
	"slices"
	"sort"
	"time"

	"klogfs/internal/bucket/format"
)

// A shard is split when it has twice as many directories or files. A commit lists all changes of a shard since its base,
// and a reader needs a request or two for each shard.
const (
	shardDirs  = 64
	shardFiles = 2048
)

// shard is a format.Shard. Spool.mu guards dirs, and Spool.committing the rest.
type shard struct {
	dirs    []format.Dir
	layers  []format.Block
	changed time.Time
	// base is the listing of the first layer, and commits the number of commits that have changed the shard since.
	base    format.Listing
	commits int64
}

// Snapshot is the files at one moment.
type Snapshot struct {
	// state lacks Shards and Files until the commit.
	state  format.State
	root   versions
	shards []shardVersion
	// needs is the last batch with bytes of the files, or nil. before is the last snapshot, until that is committed.
	needs  *batch
	before *Snapshot
	// since is a time before which no object was begun that a later state needs, unless this one does.
	since time.Time
	// object is the sealed state once it may have been sent. Only a single writer keeps it after the commit.
	object    []byte
	committed time.Time
}

// shardVersion is a shard in a snapshot. files is nil if it hasn't changed.
type shardVersion struct {
	*shard
	members []format.Dir
	files   versions
}

// versions has files by their paths.
type versions map[string]version

// version is a file whose pieces may be followed by parts that aren't uploaded yet.
type version struct {
	file  *format.File
	parts []part
}

func (v versions) add(path string, n *node) {
	f := &format.File{Inode: n.inode, Dir: n.isDir(), Pieces: n.pieces, Tail: n.tail}
	if !f.Dir {
		f.Modified = n.modified
	}
	v[path] = version{f, slices.Clone(n.parts)}
}

// listing returns the files after their parts were uploaded.
func (v versions) listing() format.Listing {
	l := make(format.Listing, len(v))
	for path, version := range v {
		f := version.file
		if len(version.parts) > 0 {
			f = new(*f)
		}
		for _, part := range version.parts {
			f.Pieces = slices.Concat(f.Pieces, format.FirstBytes(part.run.pieces, part.size))
		}
		l[path] = f
	}
	return l
}

// Changed reports whether a file has changed since the last snapshot.
func (s *Spool) Changed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.changed) > 0
}

// Snapshot returns the files as they are, for Commit. It makes no request. unfinished is for format.State.
func (s *Spool) Snapshot(unfinished bool) *Snapshot {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealLocked(0)
	now := time.Now()
	if s.next.Time.Sub(now) > time.Second { // a clock was ahead
		s.next.Time = now
	}
	s.next.Time = time.Unix(0, max(now.UnixNano(), s.next.Time.UnixNano()+1)) // readers notice changes by it
	s.next.Unfinished = unfinished
	snap := &Snapshot{state: s.next, root: versions{}, shards: s.takeShards(), before: s.taken, since: now}
	snap.state.Floor = s.next.Number + 1
	if s.moving != nil {
		snap.state.Floor = s.moving.number
		snap.since = s.moving.begun
	}
	if n := len(s.sealed); n > 0 {
		snap.needs = s.sealed[n-1]
	}
	for name, n := range s.root.children {
		if !n.isDir() {
			snap.root.add(name, n)
		}
	}
	s.next.Number++
	s.changed = map[string]bool{}
	s.taken = snap
	return snap
}

// takeShards assigns new directories to the shards, and returns the versions of those. The caller must hold mu.
func (s *Spool) takeShards() (taken []shardVersion) {
	changed := slices.Sorted(maps.Keys(s.changed))
	old := s.shards
	if len(old) == 0 {
		old = []*shard{{}}
	}
	for i, sh := range old {
		n := len(changed)
		if i+1 < len(old) {
			n = sort.SearchStrings(changed, old[i+1].dirs[0].Name)
		}
		taken = append(taken, s.takeShard(sh, changed[:n])...)
		changed = changed[n:]
	}
	s.shards = make([]*shard, len(taken))
	for i, v := range taken {
		v.dirs = v.members
		s.shards[i] = v.shard
	}
	return taken
}

// takeShard returns what has become of a shard, given the changed names in its range.
func (s *Spool) takeShard(sh *shard, changed []string) []shardVersion {
	names := make([]string, len(sh.dirs))
	for i, d := range sh.dirs {
		names[i] = d.Name
	}
	concerned := slices.ContainsFunc(changed, func(name string) bool {
		_, was := slices.BinarySearch(names, name)
		return was || s.isDirAtRoot(name)
	})
	if !concerned && len(names) > 0 {
		return []shardVersion{{shard: sh, members: sh.dirs}}
	}
	names = append(names, changed...)
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !s.isDirAtRoot(name) })
	all := s.divide(names, 2*shardDirs, 2*shardFiles)
	if len(all) == 1 {
		all[0].shard = sh
		return all
	}
	return s.divide(names, shardDirs, shardFiles)
}

func (s *Spool) isDirAtRoot(name string) bool {
	n := s.root.children[name]
	return n != nil && n.isDir()
}

// divide returns new shards for some directories.
func (s *Spool) divide(names []string, mostDirs, mostFiles int) (all []shardVersion) {
	for _, name := range names {
		if n := len(all); n == 0 || len(all[n-1].members) >= mostDirs || len(all[n-1].files) >= mostFiles {
			all = append(all, shardVersion{shard: new(shard), files: versions{}})
		}
		last := &all[len(all)-1]
		dir := s.root.children[name]
		last.members = append(last.members, format.Dir{Name: name, Inode: dir.inode})
		dir.walk(name+"/", last.files.add)
	}
	return all
}
