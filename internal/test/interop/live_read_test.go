package interop

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// liveReader reads a mount in different ways while the broker is writing.
type liveReader struct {
	*live
	t         *testing.T
	ctx       context.Context
	m         *mount
	isolation string
	copied    string // directory for copies of raw/
	counts    counts
}

// counts counts reads by their kind.
type counts struct {
	mu sync.Mutex
	n  map[string]int
}

func (c *counts) add(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.n == nil {
		c.n = map[string]int{}
	}
	c.n[what]++
}

func (c *counts) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprint(c.n)
}

func (l *live) newReader(ctx context.Context, t *testing.T, isolation string) *liveReader {
	t.Helper()
	return &liveReader{live: l, t: t, ctx: ctx, m: l.mounts[isolation], isolation: isolation, copied: t.TempDir()}
}

// readViews reads all values and records of each topic.
func (r *liveReader) readViews() {
	for topic := range liveTopics {
		before := r.progress()
		cat := exec.Command("cat", r.m.path(topic+"-0", "values"))
		cat.Stderr = os.Stderr
		out, err := cat.Output()
		if err != nil {
			r.t.Errorf("%s: cat values of %s: %v", r.isolation, topic, err)
			return
		}
		r.checkValues("cat", topic, out, before)
		before = r.progress()
		if out, err = os.ReadFile(r.m.path(topic+"-0", "records.jsonl")); err != nil {
			r.t.Errorf("%s: records.jsonl of %s: %v", r.isolation, topic, err)
			return
		}
		r.checkRecords(topic, out, before)
		if r.t.Failed() {
			return
		}
		r.counts.add("views of " + topic)
	}
}

// readGrowingFile reads values of topic plain through one open file until ctx is done.
func (r *liveReader) readGrowingFile() {
	f, err := os.Open(r.m.path("plain-0", "values"))
	if err != nil {
		r.t.Errorf("%s: %v", r.isolation, err)
		return
	}
	defer func() { _ = f.Close() }() // it was only read
	var got bytes.Buffer
	before := r.progress()
	for last := false; !last; {
		if last = r.ctx.Err() != nil; last {
			before = r.progress()
		}
		if _, err := io.Copy(&got, f); err != nil {
			r.t.Errorf("%s: read values of plain through an open file: %v", r.isolation, err)
			return
		}
		time.Sleep(pollInterval)
	}
	r.checkValues("an open file", "plain", got.Bytes(), before)
	r.counts.add("follows")
}

// readSlowly reads values of topic table in small pieces. It pauses after each one, so that the
// broker's cleaner replaces segments before they are read.
func (r *liveReader) readSlowly() {
	before := r.progress()
	if before.acked[r.streams["table"]] == 0 {
		time.Sleep(pollInterval)
		return
	}
	f, err := os.Open(r.m.path("table-0", "values"))
	if err != nil {
		r.t.Errorf("%s: %v", r.isolation, err)
		return
	}
	defer func() { _ = f.Close() }() // it was only read
	const slowTime = 3 * time.Second // after that, it reads the rest without pauses
	begun := time.Now()
	var got bytes.Buffer
	for b := make([]byte, 4000); ; {
		n, err := f.Read(b)
		got.Write(b[:n])
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			r.t.Errorf("%s: read values of table slowly: %v", r.isolation, err)
			return
		}
		if r.ctx.Err() == nil && time.Since(begun) < slowTime {
			time.Sleep(4 * time.Millisecond)
		}
	}
	r.checkValues("a slow reader", "table", got.Bytes(), before)
	r.counts.add("slow reads")
}

// readRecords reads single records by offset and by time.
func (r *liveReader) readRecords() {
	for _, s := range r.streams {
		acked := s.acked.Load()
		if acked == 0 {
			time.Sleep(pollInterval)
			continue
		}
		for _, n := range []int64{fixture.SharedRand.Int64N(acked), max(0, acked-1-fixture.SharedRand.Int64N(100)), acked - 1} {
			p := r.txnStreamOf(s)
			offset := n
			if p != nil {
				offset = p.offset(n)
			}
			r.readRecord(s, n, offset)
			r.readTime(s, n, offset)
			if r.t.Failed() {
				return
			}
		}
	}
	r.counts.add("rounds of records")
}

// txnStreamOf returns the txnStream that contains s, or nil.
func (l *live) txnStreamOf(s *stream) *txnStream {
	for _, p := range l.txns {
		if &p.stream == s {
			return p
		}
	}
	return nil
}
