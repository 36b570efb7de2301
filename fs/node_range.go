package fs

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/fingerprint"
	"klogfs/internal/source"
	"klogfs/internal/source/cutoff"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// rangeSign separates the ends of a range. One of them can be omitted.
const rangeSign = ".."

// rangeFormats are in the order in which their suffixes are tried.
var rangeFormats = []format.Format{format.Rows, format.Decoded, format.JSONL, format.TSV, format.Values}

// parseRange parses <a>..<b> with the suffix of a format. If an end is omitted, from or to isn't
// changed. It returns false if the end is before the start.
func parseRange(name string, from, to *int64, parse func(string) (int64, bool)) (format.Format, bool) {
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
	only := view.Everything()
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
	return n.enterTimeRange(ctx, n.m.newView(n.p, kindRange, n.p.Name()+"/time/"+name, f, only), out)
}

// enterTimeRange is like enterView. Each grace makes another text of a range, so it gives the range other inode numbers.
func (n *timesNode) enterTimeRange(ctx context.Context, file viewFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if v := file.view(); v.hasGrace() {
		v.number.hash = fingerprint.Of(int64(v.number.hash), n.m.opts.Grace.Milliseconds())
	}
	return n.enterView(ctx, file, out)
}

// hasGrace reports whether Options.Grace can end the view early. That needs the readers of WholeTopics.
func (n *viewNode) hasGrace() bool {
	return cutoff.HasGrace(n.only, n.m.opts.Grace) && n.m.can.WholeTopics != nil
}

// selectText returns the text that the view of a partition has now. It waits only if the view has a grace.
func (n *viewNode) selectText(ctx context.Context) (source.Text, error) {
	if !n.hasGrace() {
		return n.p.Select(n.format, n.only), nil
	}
	if err := n.p.AwaitTransactions(ctx); err != nil {
		return nil, err
	}
	_, end, err := n.p.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	log := source.State{Reader: n.m.can.WholeTopics.NewReader(n.p, source.FillsCache), End: end}
	only, err := cutoff.Narrow(ctx, log, n.only, *n.m.opts.Grace)
	if err != nil {
		return nil, err
	}
	return n.p.Select(n.format, only), nil
}

// parseRange parses a range of times. Both ends are relative to the same current time.
func (n *timesNode) parseRange(name string) (format.Format, view.Selection, syscall.Errno) {
	only, now := view.Everything(), time.Now()
	parse := func(s string) (int64, bool) { return n.parse(name, s, now) }
	f, ok := parseRange(name, &only.Since, &only.Before, parse)
	if !ok {
		return f, only, n.noRange(name, only.Since, only.Before)
	}
	return f, only, 0
}
