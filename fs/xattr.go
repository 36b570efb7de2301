package fs

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"weak"

	"klogfs/logstore/record"
)

// xattr is an extended attribute of a file.
type xattr struct {
	name  string
	value []byte
}

// The kernel's limits for extended attributes, in bytes
// (XATTR_NAME_MAX, XATTR_SIZE_MAX, XATTR_LIST_MAX).
const (
	maxXattrName  = 255
	maxXattrBytes = 64 << 10
)

const xattrPrefix = "user.klogfs."

// recordXattrs returns the extended attributes of a record: everything except its value. Keys and
// header values that exceed the kernel's limits are omitted. The files .json and .key have them.
func recordXattrs(r *record.Record) []xattr {
	var all []xattr
	room := maxXattrBytes
	add := func(name string, value []byte) {
		name = xattrPrefix + name
		name = name[:min(len(name), maxXattrName)]
		if size := len(name) + 1; len(value) <= maxXattrBytes && size <= room {
			room -= size
			all = append(all, xattr{name, value})
		}
	}
	number := func(name string, n int64) { add(name, strconv.AppendInt(nil, n, 10)) }
	number("offset", r.Offset)
	number("timestamp", r.Timestamp)
	add("timestamp-type", []byte(r.TimestampType.String()))
	number("epoch", int64(r.LeaderEpoch))
	if r.Key != nil {
		add("key", r.Key)
	}
	if null := nullParts(r); null != "" {
		add("null", []byte(null))
	}
	for i, h := range r.Headers {
		// The name of an attribute ends at its first zero byte.
		name, _, _ := strings.Cut(string(h.Key[:min(len(h.Key), maxXattrName)]), "\x00")
		add(headerXattr(i)+"."+name, h.Value)
	}
	return all
}

func headerXattr(i int) string { return "header." + strconv.Itoa(i) }

// nullParts lists the parts of a record that are null, not empty: key, value, header.<i>.
func nullParts(r *record.Record) string {
	var names []string
	if r.Key == nil {
		names = append(names, "key")
	}
	if r.Value == nil {
		names = append(names, "value")
	}
	for i, h := range r.Headers {
		if h.Value == nil {
			names = append(names, headerXattr(i))
		}
	}
	return strings.Join(names, ",")
}

// xattrs returns the attributes of a record's value. The record's other files have none.
func (n *recordNode) xattrs(ctx context.Context) ([]xattr, syscall.Errno) {
	if n.part != record.PartValue {
		return nil, 0
	}
	if all := n.m.lastXattrs.of(n); all != nil {
		return all, 0
	}
	found, err := n.record(ctx)
	var r *record.Record
	if err == nil {
		r, err = found.ReadRecord(ctx)
	}
	if err != nil {
		return nil, n.m.errno("read attributes", n.Path(nil), err)
	}
	all := recordXattrs(r)
	n.m.lastXattrs.set(n, all)
	return all, 0
}

// lastXattrs has the attributes of one record for a moment. Programs ask for them one by one, and a record can have
// thousands.
type lastXattrs struct{ last atomic.Pointer[nodeXattrs] }

type nodeXattrs struct {
	node *recordNode
	all  []xattr
}

func (l *lastXattrs) of(n *recordNode) []xattr {
	if last := l.last.Load(); last != nil && last.node == n {
		return last.all
	}
	return nil
}

func (l *lastXattrs) set(n *recordNode, all []xattr) {
	const few = 16
	if len(all) > few {
		last := &nodeXattrs{n, all}
		l.last.Store(last)
		self := weak.Make(last) // the timer must not keep what was replaced
		time.AfterFunc(time.Second, func() { l.last.CompareAndSwap(self.Value(), nil) })
	}
}

// Getxattr returns an attribute.
func (n *recordNode) Getxattr(ctx context.Context, name string, dest []byte) (uint32, syscall.Errno) {
	if !strings.HasPrefix(name, xattrPrefix) {
		return 0, syscall.ENODATA
	}
	all, errno := n.xattrs(ctx)
	for _, x := range all {
		if x.name == name {
			return copyXattr(dest, x.value)
		}
	}
	if errno == 0 {
		errno = syscall.ENODATA
	}
	return 0, errno
}

// Listxattr returns the names of the attributes.
func (n *recordNode) Listxattr(ctx context.Context, dest []byte) (uint32, syscall.Errno) {
	all, errno := n.xattrs(ctx)
	if errno != 0 {
		return 0, errno
	}
	var names []byte
	for _, x := range all {
		names = append(append(names, x.name...), 0)
	}
	return copyXattr(dest, names)
}

func copyXattr(dest, answer []byte) (uint32, syscall.Errno) {
	if len(answer) > len(dest) {
		return uint32(len(answer)), syscall.ERANGE // the caller only wanted to know the size
	}
	return uint32(copy(dest, answer)), 0
}

// Setxattr refuses like a file system without extended attributes, so that tools copy files
// without them.
func (n *node) Setxattr(context.Context, string, []byte, uint32) syscall.Errno {
	return syscall.EOPNOTSUPP
}

// Removexattr refuses.
func (n *node) Removexattr(context.Context, string) syscall.Errno { return syscall.EOPNOTSUPP }
