package fs

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/record"
)

// offsetsNode is offset/, with a file for each record.
type offsetsNode struct {
	dirNode
	p source.Partition
}

const (
	nameEarliest = "earliest"
	nameLatest   = "latest"
	suffixJSON   = ".json"
	suffixKey    = ".key"
)

// Deleted implements kernel.Deletable.
func (n *offsetsNode) Deleted() bool { return n.p.Deleted() }

// HasEndlessNames implements kernel.EndlessDir.
func (*offsetsNode) HasEndlessNames() {}

// Lookup finds the record for a file name.
func (n *offsetsNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if err := n.p.Refresh(); err != nil {
		return nil, n.m.errno("look up", name, err)
	}
	if strings.Contains(name, rangeSign) {
		return n.lookupRange(ctx, name, out)
	}
	if errno := n.m.awaitTransactions(ctx, n.p); errno != 0 {
		return nil, errno
	}
	switch name {
	case nameEarliest:
		return n.end(ctx, kindEarliest, n.p.Earliest, out)
	case nameLatest:
		return n.end(ctx, kindLatest, n.p.Latest, out)
	}
	number, k, part := name, kindRecord, record.PartValue
	if s, ok := strings.CutSuffix(name, suffixJSON); ok {
		number, k, part = s, kindRecordJSON, record.PartJSON
	} else if s, ok := strings.CutSuffix(name, suffixKey); ok {
		number, k, part = s, kindRecordKey, record.PartKey
	}
	offset, ok := parseOffset(number)
	if !ok {
		return nil, syscall.ENOENT
	}
	id := inode(syscall.S_IFREG, n.p.ID(), k, offset)
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		return n.enterRecord(ctx, name, offset, part, id, out)
	})
}

// enterRecord looks up a part of a record.
func (n *offsetsNode) enterRecord(ctx context.Context, name string, offset int64, part record.Part, id gofs.StableAttr, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if err := n.m.awaitClosed(ctx, n.p.TopicPartition().Topic); err != nil {
		return nil, toErrno(err)
	}
	find := func(ctx context.Context) (*recordNode, error) { return n.findRecord(ctx, offset, part) }
	var r *recordNode
	var err error
	if part == record.PartJSON {
		r, err = abandonable(ctx, n.m, find)
	} else {
		r, err = find(ctx)
	}
	if err != nil {
		return nil, n.m.errno("look up record", n.p.Name()+"/offset/"+name, err)
	}
	r.attr(&out.Attr)
	out.SetAttrTimeout(recordTimeout)
	if n.m.info.Volatile { // after an unclean election, the kernel may still know another record with this offset
		id = n.m.nodes.id(ctx, id, uint64(r.size), uint64(r.r.Timestamp()))
	}
	return n.NewInode(ctx, r, withEdition(id, r.json.Edition())), 0
}

// findRecord returns the node for a part of a record. For the JSON, it may wait for schemas.
func (n *offsetsNode) findRecord(ctx context.Context, offset int64, part record.Part) (_ *recordNode, err error) {
	r := &recordNode{node: node{m: n.m}, p: n.p, part: part}
	if part == record.PartJSON {
		r.json = n.p.Formatter(format.JSONL)
	}
	if r.r, err = r.locate(ctx, offset); err == nil {
		r.size, err = r.r.PartSize(part)
	}
	return r, err
}

// end looks up the link to the first or the last record.
func (n *offsetsNode) end(ctx context.Context, k kind, find func(context.Context) (int64, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	target := func(ctx context.Context) (string, error) {
		if err := n.m.refresh(ctx, n.p); err != nil {
			return "", err
		}
		offset, err := find(ctx)
		return strconv.FormatInt(offset, 10), err
	}
	id := inode(syscall.S_IFLNK, n.p.ID(), k, 0)
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		return n.enterLink(ctx, id, target, out)
	})
}

// parseOffset parses an offset. It accepts only the usual spelling, so that a record has a single
// name.
func parseOffset(s string) (int64, bool) {
	offset, err := strconv.ParseInt(s, 10, 64)
	return offset, err == nil && offset >= 0 && strconv.FormatInt(offset, 10) == s
}

// Readdir lists the newest offsets, up to the mount's limit, and the older ones as a range.
func (n *offsetsNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	if err := n.m.refresh(ctx, n.p); err != nil {
		return nil, n.m.errno("list", n.p.Name(), err)
	}
	if errno := n.m.awaitTransactions(ctx, n.p); errno != 0 {
		return nil, errno
	}
	from, err := n.p.NewestOffsets(ctx, n.m.opts.ListLimit)
	if err != nil {
		return nil, n.m.errno("list", n.p.Name(), err)
	}
	start, err := n.p.NewestOffsets(ctx, 0)
	if err != nil {
		return nil, n.m.errno("list", n.p.Name(), err)
	}
	d := &offsetStream{n: n, from: from, hasOlder: start < from, request: ctx}
	d.start(0, from)
	return d, 0
}

// offsetStream lists the links to the first and the last record, the range of the older records, and then the offsets, while the
// directory is read.
type offsetStream struct {
	n        *offsetsNode
	from     int64 // first listed offset
	hasOlder bool
	// links also has the range.
	links   []fuse.DirEntry
	offsets source.Offsets
	more    bool
	// request is the current one, because the methods of a gofs.DirStream get none.
	request context.Context
}

func (d *offsetStream) setRequest(ctx context.Context) { d.request = ctx }

// firstOffset is the listing position of offset 0, after the links.
const firstOffset = 3

// start starts the listing. It skips some of the links, and then lists the offsets from a given
// one.
func (d *offsetStream) start(links int, from int64) {
	d.offsets = d.n.p.Offsets(from)
	d.advance()
	d.links = nil
	if !d.more && !d.hasOlder {
		return
	}
	p := d.n.p
	all := []fuse.DirEntry{
		entry(nameEarliest, inode(syscall.S_IFLNK, p.ID(), kindEarliest, 0)),
		entry(nameLatest, inode(syscall.S_IFLNK, p.ID(), kindLatest, 0)),
	}
	if d.hasOlder { // copies take it along, and the dots keep it out of a shell's *
		name := rangeSign + strconv.FormatInt(d.from, 10)
		all = append(all, entry(name, d.n.m.viewNumber(p, kindRange, p.Name()+"/offset/"+name).id(0)))
	}
	for i := range all {
		all[i].Off = uint64(i) + 1
	}
	d.links = all[min(links, len(all)):]
}

func (d *offsetStream) advance() { d.more = d.offsets.Next(d.request) }

// Seekdir continues after the entry that has this position.
func (d *offsetStream) Seekdir(_ context.Context, off uint64) syscall.Errno {
	d.offsets.Close()
	if off <= firstOffset {
		d.start(int(off), d.from)
	} else {
		d.start(firstOffset, int64(off-firstOffset))
	}
	return 0
}

// HasNext reports whether there is another entry.
func (d *offsetStream) HasNext() bool { return len(d.links) > 0 || d.more || d.offsets.Err() != nil }

// Next returns the next entry.
func (d *offsetStream) Next() (fuse.DirEntry, syscall.Errno) {
	if len(d.links) > 0 {
		e := d.links[0]
		d.links = d.links[1:]
		return e, 0
	}
	if err := d.offsets.Err(); err != nil {
		return fuse.DirEntry{}, d.n.m.errno("list", d.n.p.Name(), err)
	}
	offset := d.offsets.Offset()
	d.advance()
	e := entry(strconv.FormatInt(offset, 10), inode(syscall.S_IFREG, d.n.p.ID(), kindRecord, offset))
	e.Off = firstOffset + uint64(offset) + 1
	return e, 0
}

// Close ends the listing.
func (d *offsetStream) Close() { d.offsets.Close() }

// recordNode is one record: its value, its key, or the whole record as JSON. It doesn't change.
type recordNode struct {
	node
	p    source.Partition
	part record.Part
	r    source.Record
	size int64
	// json has the schemas if the part is the JSON.
	json format.Formatter
}

func (n *recordNode) locate(ctx context.Context, offset int64) (source.Record, error) {
	r, err := n.p.Locate(ctx, offset)
	if err != nil || n.json.Schemas == nil {
		return r, err
	}
	return r.WithSchemas(ctx, n.json.Schemas)
}

// Getattr returns the attributes.
func (n *recordNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.SetTimeout(recordTimeout)
	n.attr(&out.Attr)
	return 0
}

func (n *recordNode) attr(a *fuse.Attr) {
	n.m.fileAttr(a, n.size, time.UnixMilli(max(n.r.Timestamp(), 0)))
}

// record returns the record, located again if its segment was replaced after the lookup.
func (n *recordNode) record(ctx context.Context) (source.Record, error) {
	if !n.r.Stale() || n.p.Deleted() {
		return n.r, nil
	}
	return n.locate(ctx, n.r.Offset())
}

// Replies of spliceFrom to spliceTo bytes are moved from the segment to the kernel through a
// pipe. For fewer bytes, a copy is faster. More bytes, with the header of the reply, don't fit
// into the pipe.
const (
	spliceFrom = 64 << 10
	spliceTo   = optimalIO - 8<<10
)

// Open opens the record. There is nothing to flush at close(2), so the kernel doesn't wait for klogfs then.
func (n *recordNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	r, err := n.record(ctx)
	if err != nil {
		return nil, 0, n.m.errno("open record", n.p.Name(), err)
	}
	h, err := n.open(ctx, r)
	if _, ok := h.(*largeHandle); ok {
		// Its text is generated in order, so the kernel must not read ahead.
		return h, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_NOFLUSH, 0
	}
	return h, fuse.FOPEN_NOFLUSH, n.m.errno("open record", n.p.Name(), err)
}

func (n *recordNode) open(ctx context.Context, r source.Record) (gofs.FileHandle, error) {
	n.m.traffic.countRecord(n.p, n.size)
	stored, ok := r.(source.StoredRecord)
	if ok && n.part == record.PartValue && n.size >= spliceFrom {
		if v, ok, err := stored.Span(); ok || err != nil {
			return &spanHandle{v}, err
		}
	}
	if ok && stored.Large() {
		return &largeHandle{n, stored.Open(n.part)}, nil
	}
	h := &recordHandle{memory: memoryShare{of: &n.m.memory}}
	if n.size > openMemoryLimit {
		return nil, fmt.Errorf("offset %d has %d bytes, and the file of a cluster's record may have 256 MiB; read the range %[1]d..%[3]d: %w",
			r.Offset(), n.size, r.Offset()+1, syscall.EFBIG)
	}
	err := h.memory.Hold(int(n.size))
	if err == nil {
		h.b, err = r.ReadPart(ctx, n.part)
	}
	if err != nil {
		h.memory.release()
	}
	return h, err
}

// largeHandle is a large record that is open. It reads from the record's batch.
type largeHandle struct {
	n *recordNode
	r *record.Reader
}

// Read reads the record.
func (h *largeHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	var n int
	err := kernel.UntilTerminated(ctx, func(ctx context.Context) (err error) {
		n, err = h.r.ReadAt(ctx, dest, off)
		return err
	})
	return reply{b: dest[:n]}, h.n.m.errno("read record", h.n.p.Name(), err)
}

// Release closes the record.
func (h *largeHandle) Release(context.Context) syscall.Errno {
	h.r.Close()
	return 0
}

// recordHandle is a record that is open. Its content is in memory.
type recordHandle struct {
	b      []byte
	memory memoryShare
}

// Release closes the record.
func (h *recordHandle) Release(context.Context) syscall.Errno {
	h.memory.release()
	return 0
}

// Read reads the record.
func (h *recordHandle) Read(_ context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	return slice(h.b, dest, off), 0
}

// spanHandle is a large value that is open, as a part of its segment's file.
type spanHandle struct{ v *record.Span }

// Read lets the kernel read from the file.
func (h *spanHandle) Read(_ context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	size := min(int64(len(dest)), h.v.Size-off)
	if size <= 0 {
		return reply{}, 0
	}
	if h.v.Fd() >= 0 && size >= spliceFrom && size <= spliceTo {
		return fuse.ReadResultFd(uintptr(h.v.Fd()), h.v.Position+off, int(size)), 0
	}
	n, err := h.v.ReadAt(dest[:size], off)
	if n < int(size) {
		return nil, toErrno(err)
	}
	return reply{b: dest[:n]}, 0
}

// Release closes the file.
func (h *spanHandle) Release(context.Context) syscall.Errno {
	h.v.Close()
	return 0
}
