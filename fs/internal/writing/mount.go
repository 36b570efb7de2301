package writing

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore/partitioner"
)

// Mount is what open files need from their mount. Paths begin at its root.
type Mount interface {
	// Errno returns the errno for an error, or 0 for nil.
	Errno(err error) syscall.Errno
	// Explain returns an error with its remedy, as the file errors would have it.
	Explain(err error) string
	// Fail is like Errno, and also puts the error into the log and the file errors.
	Fail(operation, path string, err error) syscall.Errno
	// Report is like Fail, for text that was not stored. Its line replaces that of the same kind, and never pushes out that of keep.
	Report(operation, path string, err error, kind, keep string)
	// Amend replaces the line of a kind, because a repeated write has had another outcome.
	Amend(path string, err error, kind, outcome string)
	// Warn reports a write that has succeeded, but is probably a mistake. Without a line, pass 0.
	Warn(path string, line int64, message, detail string)
	// Note reports a choice that klogfs has made for a writer.
	Note(path, message, detail string)
	// HasSubject reports whether the registry of a topic has a subject. A signal to the caller of the request ends the wait.
	HasSubject(request context.Context, topic, subject string) (bool, error)
	// NewShare returns an empty share of the memory for open files. If it is unlimited, it may exceed that while others are small.
	NewShare(unlimited bool) Share
	// UniqueNode returns the identity of a node that no lookup has got yet.
	UniqueNode(file gofs.StableAttr) gofs.StableAttr
	// UntilEnded calls f with a context that ends when a signal asks the caller of a request to end.
	UntilEnded(request context.Context, f func(context.Context) error) error
}

// A Share is the memory that an open file keeps between requests.
type Share interface {
	// Hold sets the size of the share. Only growth is refused.
	Hold(size int) error
}

// Options are the same for all open files of a mount.
type Options struct {
	// WriteBehind lets a write of lines return before they are stored.
	WriteBehind bool
	Partitioner partitioner.Partitioner
	// Recent reads the records with which new ones are compared.
	Recent *recent.Reader
	// Releases gets the files that others must wait for.
	Releases *kernel.Releases
}

// A Node is where a file is opened.
type Node struct {
	Path string
	To   source.Target
	// NewWriter makes the writer behind an open file. Its type decides the kind of handle.
	NewWriter func() source.Writer
	// File identifies the file, and ID this node. A file can have several nodes: see twins.go.
	File, ID gofs.StableAttr
	InProc   caller.Descriptor
	// IsGuest is set if the node is for one user.
	IsGuest bool
}

// topic returns the name of the topic that the file produces to.
func (n *Node) topic() string { return TopicOf(n.To) }

// TopicOf returns the name of a topic, or that of a partition's topic.
func TopicOf(to source.Target) string {
	if p, ok := to.(source.Partition); ok {
		return p.TopicPartition().Topic
	}
	return to.Name()
}
