package kernel

import (
	"context"
	"errors"
	"slices"

	"klogfs/fs/internal/touch"
)

// The kernel makes an inotify event if a process sets the modification time of a file. A child process does that once by the
// file's name, for the directory and the newest node. It reaches each other node by an alias, which leaves the name as it is.
// child.go answers its requests.

// A GrowingFile is a file that gets events. Equal values stand for the same file.
type GrowingFile struct {
	fs   *FS
	file *growingFile
}

// Watch returns the file that a request opens, or false if that gets no events. The caller must call Unwatch before the release.
func (f *FS) Watch(opening *Request) (GrowingFile, bool) {
	f.Nodes.mu.Lock()
	defer f.Nodes.mu.Unlock()
	n := f.Nodes.growingNode(opening.node)
	if n == nil {
		return GrowingFile{}, false
	}
	n.file.watches++
	return GrowingFile{f, n.file}, true
}

// Unwatch ends a Watch.
func (g GrowingFile) Unwatch() {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	g.file.watches--
}

// Grown notes that the directory and all nodes need an event.
func (g GrowingFile) Grown() {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	g.file.growths++
	g.file.isDue = true
	for _, n := range g.file.nodes {
		n.isDue = true
	}
}

// Growths returns how often Grown was called.
func (g GrowingFile) Growths() int64 {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	return g.file.growths
}

// IsDue reports whether Notify has anything to do.
func (g GrowingFile) IsDue() bool {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	return g.file.isDue || slices.ContainsFunc(g.file.nodes, func(n *growingNode) bool { return n.isDue && g.fs.Nodes.isTouchable(n) })
}

// Notify makes the events that are due and possible now. path leads from the root to the file. Calls for one file must not overlap.
func (g GrowingFile) Notify(path string) error {
	var errs []error
	if g.takeDue() {
		errs = append(errs, g.call(touch.Call{Action: touch.Touch, Path: touch.Path(path)}))
	}
	for _, n := range g.dueNodes() {
		errs = append(errs, g.fs.withAlias(alias{n, touch.Touch}, g.call))
	}
	err := errors.Join(errs...)
	if err != nil { // it is unknown which events were made
		g.Grown()
	}
	return err
}

// takeDue reports whether the directory needs an event, which the caller must then make.
func (g GrowingFile) takeDue() bool {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	isDue := g.file.isDue && g.file.watches > 0
	g.file.isDue = false
	return isDue
}

func (g GrowingFile) dueNodes() []*growingNode {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.file.nodes), func(n *growingNode) bool {
		return !n.isDue || !g.fs.Nodes.isTouchable(n) || g.file.watches == 0
	})
}

func (g GrowingFile) call(c touch.Call) error {
	called := make(chan struct{})
	defer close(called)
	g.fs.Nodes.mu.Lock()
	g.file.called = called
	g.fs.Nodes.mu.Unlock()
	return g.fs.child.Do(context.Background(), c)
}

// NotifyDeletion makes IN_DELETE for a file whose directory was deleted. Programs that follow the name then look for a new file.
func (g GrowingFile) NotifyDeletion() error {
	n := g.inDeletedDir()
	if n == nil {
		return nil
	}
	return g.fs.withAlias(alias{n, touch.Unlink}, g.call)
}

// inDeletedDir returns a node of the file, or nil if the directory wasn't deleted.
func (g GrowingFile) inDeletedDir() *growingNode {
	g.fs.Nodes.mu.Lock()
	defer g.fs.Nodes.mu.Unlock()
	dir := g.fs.Nodes.nodes[g.file.dir]
	if dir == nil || !isDeleted(dir.inode) || g.file.watches == 0 {
		return nil
	}
	return g.file.nodes[0]
}
