package load

import (
	"bytes"
	"context"
	"errors"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/source"
	"klogfs/logstore/produce"
)

// encoded is a chunk that is ready to be stored. Its methods are those of produce.Encoded.
type encoded interface {
	Records() int64
	Store(ctx context.Context) (stored, reached int, err error)
	Release()
}

// prepare encodes a chunk, or leaves that to its partition.
func (e *encoder) prepare(c chunk, parts []produce.Log, keyless int) (encoded, error) {
	if to, ok := parts[keyless].(source.LineLog); ok && e.mayLeave(c) && topicTakesAll(c.text, parts[keyless].Encoding()) {
		if err := produce.Inspect(&e.opts.Syntax, c.text, len(parts)); err != nil {
			return nil, err
		}
		return plainLines{to, c.text, int64(c.lines)}, nil
	}
	return produce.Encode(&e.opts.Syntax, c.text, parts, keyless)
}

// mayLeave reports whether a mount may encode a chunk. It would refuse lines that begin like a container.
func (e *encoder) mayLeave(c chunk) bool {
	return e.opts.AnyCodec && e.opts.Syntax.IsPlain() && diagnose.Container(c.text) == nil
}

// topicTakesAll reports whether a topic is certain to take lines as values. Only encoding them tells which one is bad.
func topicTakesAll(lines []byte, to produce.Encoding) bool {
	rules := to.Config.Rules(to.Now)
	if rules.Check(to.Now, false) != nil {
		return false
	}
	const overhead = 1 << 10 // of a batch and its codec
	most := int(min(to.Config.MaxMessageBytes/2, to.Config.SegmentBytes/2, source.MaxLine)) - overhead
	for len(lines) > 0 {
		end := bytes.LastIndexByte(lines[:min(max(most, 0), len(lines))], '\n') + 1
		if end == 0 {
			return false
		}
		lines = lines[end:]
	}
	return true
}

// plainLines is lines that a partition encodes itself.
type plainLines struct {
	to      source.LineLog
	lines   []byte
	records int64
}

// Records implements encoded.
func (p plainLines) Records() int64 { return p.records }

// Release implements encoded.
func (plainLines) Release() {}

// Store implements encoded.
func (p plainLines) Store(ctx context.Context) (stored, reached int, err error) {
	stored, err = p.to.StoreLines(ctx, p.lines)
	if errors.Is(err, produce.ErrUnconfirmed) {
		return stored, len(p.lines), err
	}
	return stored, stored, err
}
