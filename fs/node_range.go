package fs

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/logstore"
)

// rangeSign separates the ends of a range. One of them can be omitted.
const rangeSign = ".."

// rangeFormats are in the order in which their suffixes are tried.
var rangeFormats = []logstore.Format{logstore.FormatDecoded, logstore.FormatJSONL, logstore.FormatTSV, logstore.FormatValues}

// parseRange parses <a>..<b> with the suffix of a format. If an end is omitted, from or to isn't
// changed. It returns false if the end is before the start.
func parseRange(name string, from, to *int64, parse func(string) (int64, bool)) (logstore.Format, bool) {
	for _, f := range rangeFormats {
		ends, ok := strings.CutSuffix(name, f.Suffix())
		if !ok {
			continue
		}
		a, b, ok := strings.Cut(ends, rangeSign)
		if !ok || a == "" && b == "" {
			return 0, false
		}
		start, end := *from, *to
		if a != "" {
			start, ok = parse(a)
		}
		if ok && b != "" {
			end, ok = parse(b)
		}
		if ok {
			*from, *to = start, end
		}
		return f, ok && start <= end
	}
	return 0, false
}

// noRange returns the errno for a name that parseRange has refused.
func (n *dirNode) noRange(name string, from, to int64) syscall.Errno {
	if from > to {
		n.m.refused(n.pathOf(name), errors.New("the range ends before it begins; swap its ends"))
	}
	return syscall.ENOENT
}

// lookupRange looks up a range of offsets.
func (n *offsetsNode) lookupRange(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	only := logstore.Everything()
	f, ok := parseRange(name, &only.From, &only.To, parseOffset)
	if !ok {
		return nil, n.noRange(name, only.From, only.To)
	}
	return n.enterView(ctx, n.m.newView(n.p, kindRange, n.p.Name()+"/offset/"+name, f, only), out)
}

// lookupRange looks up a range of times.
func (n *timesNode) lookupRange(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	f, only, errno := n.parseRange(name)
	if errno != 0 {
		return nil, errno
	}
	return n.enterView(ctx, n.m.newView(n.p, kindRange, n.p.Name()+"/time/"+name, f, only), out)
}

// parseRange parses a range of times. Both ends are relative to the same current time.
func (n *timesNode) parseRange(name string) (logstore.Format, logstore.Selection, syscall.Errno) {
	only, now := logstore.Everything(), time.Now()
	parse := func(s string) (int64, bool) { return n.parse(name, s, now) }
	f, ok := parseRange(name, &only.Since, &only.Before, parse)
	if !ok {
		return f, only, n.noRange(name, only.Since, only.Before)
	}
	return f, only, 0
}
