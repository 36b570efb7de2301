package fs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sort"
	"strings"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
)

// configNode shows a topic's configuration as properties. The keys that are written between open and close
// change, and the others stay.
type configNode struct {
	contentNode
	of *topicNode
}

// enterConfig looks up the file config.
func (n *topicNode) enterConfig(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	id := n.fileID(kindTopicConfig)
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		c := &configNode{contentNode: contentNode{node: node{m: n.m}}, of: n}
		if n.m.store.Writable() {
			c.extraMode = writable
		}
		return n.enterSmallFile(ctx, id, n.config, c, out)
	})
}

// config returns the keys that were set for the topic, sorted.
func (n *topicNode) config(ctx context.Context) (content, error) {
	if err := n.m.awaitClosed(ctx, n.topic); err != nil {
		return content{}, err
	}
	config, err := n.m.store.TopicConfig(ctx, n.topic)
	if errors.Is(err, source.ErrUnsupported) { // an error would also fail ls -l
		return content{[]byte("# " + err.Error() + "\n"), n.m.started}, nil
	}
	if err != nil {
		return content{}, err
	}
	lines := make([]string, 0, len(config))
	for key, value := range config {
		lines = append(lines, key+"="+cmp.Or(value, emptyList)+"\n")
	}
	sort.Strings(lines)
	return n.m.dated(path.Join(tree.TopicsDir, n.topic, "config"), []byte(strings.Join(lines, ""))), nil
}

// Getattr returns the attributes. A program that is rewriting the file gets the size of its text.
func (n *configNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	c := n.content
	if h, ok := f.(*configHandle); ok {
		h.mu.Lock()
		if (!h.appends || h.emptied) && kernel.Thread(ctx).InProcessOf(h.by.User()) {
			c.data = h.text
		}
		h.mu.Unlock()
	}
	n.attr(&out.Attr, c)
	return 0
}

// Setattr truncates what is being written. Truncating a file that isn't open changes nothing.
func (n *configNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	errno := n.contentNode.Setattr(ctx, f, in, out)
	size, ok := in.GetSize()
	if !ok || errno != 0 {
		return errno
	}
	if h, ok := f.(*configHandle); ok {
		n.m.writing.Writers.Add(ctx, n.StableAttr().Ino) // some programs set the mode next, and write then
		return h.truncate(ctx, size)
	}
	return n.errno(n.checkNoneLeftOut(ctx, nil))
}

// configure changes the configuration, unless the topic was deleted. There may be a new topic
// with the same name.
func (n *configNode) configure(ctx context.Context, changes map[string]string) error {
	if n.of.Deleted() {
		return layout.ErrDeleted
	}
	if len(changes) == 0 {
		return nil
	}
	if err := n.check(ctx, changes); err != nil {
		return err
	}
	return n.m.store.Configure(ctx, n.of.topic, changes)
}

func (n *configNode) check(ctx context.Context, changes map[string]string) error {
	return n.m.checkConfig(ctx, n.of.topic, changes)
}

// checkNoneLeftOut returns an error if a text that replaces the file lacks keys that the topic has. They stay, but somebody who
// has deleted a line must learn that.
func (n *configNode) checkNoneLeftOut(ctx context.Context, named map[string]string) error {
	own, err := n.m.store.TopicConfig(ctx, n.of.topic)
	if err != nil {
		return err
	}
	var removals []string
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if _, ok := named[key]; !ok {
			removals = append(removals, key+"=")
		}
	}
	if len(removals) == 0 {
		return nil
	}
	const message = "the settings in the text apply, but those that it leaves out stay; append with >> to change only some, " +
		"or write a line KEY= to remove one (%s): %w"
	return fmt.Errorf(message, strings.Join(removals, " "), syscall.EINVAL)
}

func (n *configNode) path() string { return path.Join(tree.TopicsDir, n.of.topic, "config") }

// errno is like Mount.errno, for an error of this file.
func (n *configNode) errno(err error) syscall.Errno {
	return n.m.errno("configure topic", n.path(), err)
}

// Open opens the configuration for reading or writing.
func (n *configNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY {
		return n.contentNode.Open(ctx, flags)
	}
	if !n.m.store.Writable() {
		return nil, 0, syscall.EROFS
	}
	if errno := n.m.nodes.write(ctx, n.StableAttr(), flags); errno != 0 {
		return nil, 0, errno
	}
	h := &configHandle{
		n: n, by: caller.Open(n.descriptor(flags), kernel.Thread(ctx), caller.GuessUser), memory: memoryShare{of: &n.m.memory},
		appends: flags&syscall.O_APPEND != 0, emptied: flags&syscall.O_TRUNC != 0, syncsWrites: flags&syscall.O_DSYNC != 0,
	}
	h.by.Workers.Add(kernel.Thread(ctx))
	h.rewritten = h.emptied
	if !h.appends && !h.emptied {
		h.text = slices.Clip(n.data)
	}
	return h, fuse.FOPEN_DIRECT_IO, 0
}

// configHandle collects what is written: a whole configuration or, with O_APPEND, changes to it.
type configHandle struct {
	n       *configNode
	appends bool
	// syncsWrites is set if the kernel sends an Fsync after each write, even in the middle of a line.
	syncsWrites bool
	by          *caller.File
	release     kernel.Release

	mu     sync.Mutex
	memory memoryShare
	// text is the content of the file, or what was appended. Its bytes never change.
	text    []byte
	changed bool // whether the text is still to be applied
	checked int  // the length of the text that was checked last
	emptied bool // whether the file was truncated to nothing
	// rewritten is set if the text replaces the file, until a close has looked for keys that it leaves out.
	rewritten bool
	// refused is the errno of all writes after one was refused or a writer killed. Then nothing is applied.
	refused syscall.Errno
}

// truncate shortens the text, as a program does that rewrites the file in place.
func (h *configHandle) truncate(ctx context.Context, size uint64) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by.Workers.Add(kernel.Thread(ctx))
	switch {
	case size == 0:
		h.text, h.emptied = nil, true
		h.changed = false
		h.rewritten = h.refused == 0
	case h.appends && !h.emptied: // the changes have no positions in the file
	case size > uint64(len(h.text)):
		return h.abandon(syscall.EINVAL)
	case size < uint64(len(h.text)):
		h.text = h.text[:size:size]
		h.changed = h.refused == 0
		h.rewritten = h.changed
	}
	return 0
}

// Read reads the text.
func (h *configHandle) Read(_ context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.appends && !h.emptied {
		return slice(h.n.data, b, off), 0
	}
	return slice(h.text, b, off), 0
}

// Write changes the text. A full disk and what checkWritten finds fail immediately: few programs check the result of close(2).
func (h *configHandle) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	const maxSize = 1 << 20
	h.n.m.releases.End(&h.release)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by.SetUser(kernel.Thread(ctx))
	h.by.Workers.Add(kernel.Thread(ctx))
	if h.n.of.Deleted() {
		return 0, syscall.ESTALE
	}
	if h.refused != 0 {
		return 0, h.refused
	}
	at := len(h.text)
	if !h.appends {
		at = int(min(off, int64(at)))
	}
	end := at + len(data)
	if end > maxSize {
		return 0, h.abandon(h.n.errno(fmt.Errorf("a configuration may have 1 MiB; check that it is the right file: %w", syscall.EFBIG)))
	}
	var text []byte
	if at == len(h.text) {
		text = append(h.text, data...)
	} else {
		text = slices.Concat(h.text[:at], data, h.text[min(end, len(h.text)):])
	}
	err := h.memory.Hold(len(text))
	if checkRoom := h.n.m.can.RoomForConfig; checkRoom != nil && err == nil {
		err = checkRoom(len(text))
	}
	if err == nil {
		err = h.checkWritten(ctx, text, at, end)
	}
	if err != nil {
		return 0, h.abandon(h.n.errno(err))
	}
	h.text, h.changed = text, true
	h.rewritten = !h.appends || h.emptied
	h.n.m.writing.Writers.Add(ctx, h.n.StableAttr().Ino)
	return uint32(len(data)), 0
}

// Flush applies what was written, unless a process that may continue to write has the file open:
// an incomplete number could delete records. For the same reason, it discards the text of a killed writer.
func (h *configHandle) Flush(ctx context.Context) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.changed && !h.rewritten {
		return 0
	}
	state, err := h.by.Close(kernel.Thread(ctx))
	switch state {
	case caller.Killed:
		return h.abandon(h.n.errno(killedWriter(err)))
	case caller.Hidden:
		h.n.m.releases.Expect(&h.release, h.n.of.topic)
	case caller.LastClose:
		return h.finish(ctx)
	case caller.StillOpen: // a later close ends the text
	}
	return 0
}

// finish applies what was written, and then fails if keys were left out. The caller must hold mu.
func (h *configHandle) finish(ctx context.Context) syscall.Errno {
	if errno := h.apply(ctx); errno != 0 || !h.rewritten {
		return errno
	}
	h.rewritten = false
	return h.n.errno(useText(ctx, h.text, h.n.checkNoneLeftOut))
}

// apply changes the keys that were written. The caller must hold mu.
func (h *configHandle) apply(ctx context.Context) syscall.Errno {
	if !h.changed {
		return 0
	}
	h.changed = false
	err := useText(ctx, h.text, h.n.configure)
	if err != nil {
		h.rewritten = false // no close may say that the text applies
	}
	return h.n.errno(err)
}

// Fsync applies what was written. The result is durable.
func (h *configHandle) Fsync(ctx context.Context, _ uint32) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.syncsWrites && !bytes.HasSuffix(h.text, []byte("\n")) {
		return 0
	}
	return h.apply(ctx)
}

// Release does what no Flush has done.
func (h *configHandle) Release(ctx context.Context) syscall.Errno {
	h.release.Begin()
	defer h.n.m.releases.End(&h.release)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.memory.release()
	return h.finish(ctx)
}

// abandon makes sure that nothing more of this open file is applied, and returns the errno. The caller must hold mu.
func (h *configHandle) abandon(errno syscall.Errno) syscall.Errno {
	h.refused = errno
	if errno == syscall.EINTR || errno == syscall.EAGAIN { // programs would repeat the write for ever
		h.refused = syscall.EINVAL
	}
	h.changed = false
	h.rewritten = false
	return errno
}
