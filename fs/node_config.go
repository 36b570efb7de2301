package fs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// configNode shows a topic's configuration as properties. What is written between open and close
// replaces it.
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
		lines = append(lines, key+"="+value+"\n")
	}
	sort.Strings(lines)
	return content{[]byte(strings.Join(lines, "")), n.m.started}, nil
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

// Setattr truncates what is being written. Truncating a file that isn't open removes all keys.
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
	return n.errno(n.configure(ctx, config.Change{Replace: true}))
}

// configure changes the configuration, unless the topic was deleted. There may be a new topic
// with the same name.
func (n *configNode) configure(ctx context.Context, change config.Change) error {
	if n.of.Deleted() {
		return logstore.ErrDeleted
	}
	var omissions []omission
	var err error
	if change.Replace {
		omissions, err = n.m.checkOmissions(ctx, n.of.topic, change.Values)
	}
	if err != nil {
		return err
	}
	if err := n.m.store.Configure(ctx, n.of.topic, change); err != nil {
		return err
	}
	for _, o := range omissions {
		n.m.warn(n.path(), 0, o.String(), "> replaces all keys, and >> changes only those that you write")
	}
	return nil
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
	changed bool
	tried   bool // whether a write was attempted
	checked int  // the length of the text that was checked last
	refused bool // whether a write was refused or a writer killed: then nothing is applied
	emptied bool // whether the file was truncated
}

// truncate shortens the text, as a program does that rewrites the file in place.
func (h *configHandle) truncate(ctx context.Context, size uint64) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by.Workers.Add(kernel.Thread(ctx))
	switch {
	case size == 0:
		h.text, h.emptied = nil, true
	case h.appends && !h.emptied: // the changes have no positions in the file
	case size > uint64(len(h.text)):
		h.abandon()
		return syscall.EINVAL
	case size < uint64(len(h.text)):
		h.text, h.changed, h.tried = h.text[:size:size], !h.refused, true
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

// Write changes the text. If the data ends with a whole line, a wrong key or value up to there
// fails immediately, as does a full disk: few programs check the result of close(2).
func (h *configHandle) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	const maxSize = 1 << 20
	h.n.m.releases.End(&h.release)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = true
	h.by.SetUser(kernel.Thread(ctx))
	h.by.Workers.Add(kernel.Thread(ctx))
	if h.n.of.Deleted() {
		return 0, syscall.ESTALE
	}
	if h.refused {
		return 0, syscall.EINVAL
	}
	at := len(h.text)
	if !h.appends {
		at = int(min(off, int64(at)))
	}
	end := at + len(data)
	if end > maxSize {
		h.refused, h.changed = true, false
		return 0, h.n.errno(fmt.Errorf("a configuration may have 1 MiB; check that it is the right file: %w", syscall.EFBIG))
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
	if err == nil && (text[end-1] == '\n' || text[end-1] == 0) { // a line of UTF-16 may end with a zero
		err = h.checkLines(ctx, text[:end])
	}
	if err != nil {
		h.refused, h.changed = true, false
		return 0, h.n.errno(err)
	}
	h.text, h.changed = text, true
	h.n.m.writing.Writers.Add(ctx, h.n.StableAttr().Ino)
	return uint32(len(data)), 0
}

// Flush applies what was written, unless a process that may continue to write has the file open:
// an incomplete configuration could delete records. For the same reason, it discards the text of a killed writer.
func (h *configHandle) Flush(ctx context.Context) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	onlyEmptied := h.emptied && !h.tried
	if !h.changed && !onlyEmptied {
		return 0
	}
	state, err := h.by.Close(kernel.Thread(ctx))
	if state == caller.Killed {
		h.abandon()
		return h.n.errno(killedWriter(err))
	}
	if state == caller.Hidden || state == caller.LastClose && onlyEmptied {
		h.n.m.releases.Expect(&h.release, h.n.of.topic)
	}
	if state != caller.LastClose {
		return 0
	}
	if !onlyEmptied {
		return h.apply(ctx)
	}
	_, err = h.n.m.checkOmissions(ctx, h.n.of.topic, nil) // Release applies it, but can't return an error
	h.tried = err != nil
	return h.n.errno(err)
}

// apply changes the topic's configuration to what was written. The caller must hold mu.
func (h *configHandle) apply(ctx context.Context) syscall.Errno {
	if !h.changed {
		return 0
	}
	h.changed = false
	return h.n.errno(h.use(ctx, h.text, h.n.configure))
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

// Release applies what no Flush has applied. If the file was truncated and nothing was written,
// the new configuration is empty. Flush can't decide that, because a shell closes a copy of its
// descriptor before it writes.
func (h *configHandle) Release(ctx context.Context) syscall.Errno {
	h.release.Begin()
	defer h.n.m.releases.End(&h.release)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.memory.release()
	if !h.emptied || h.tried {
		return h.apply(ctx)
	}
	return h.n.errno(h.n.configure(ctx, config.Change{Replace: true}))
}

// abandon makes sure that nothing of this open file is applied. The caller must hold mu.
func (h *configHandle) abandon() {
	h.refused = true
	h.changed = false
	h.tried = true
}
