package e2e

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"iter"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// batches are the record batches of a log: the codec of each, and its values, a line each. A slice of
// lines is valid until the next one.
type batches = iter.Seq2[batch.Codec, []byte]

// plainRecords is the number of records in plain-0.
const plainRecords = 750_000

// largeLogs returns logs of more than 64 MB on disk, by the name of their partition.
func largeLogs() map[string]batches {
	return map[string]batches{
		"plain-0":      jsonLines(batch.CodecNone, plainRecords, 30, 0),
		"compressed-0": jsonLines(batch.CodecZstd, 900_000, 75, 200),
		"few-0":        randomLines(290, 1, 260_000),
		"misled-0":     withBomb(randomLines(750, 100, 1000), 375),
	}
}

// jsonLines returns JSON objects with random bytes in hexadecimal, and text that is the same in all.
func jsonLines(codec batch.Codec, lines, random, same int) batches {
	return func(yield func(batch.Codec, []byte) bool) {
		const perBatch = 500
		rng, note, status := rand.NewChaCha8([32]byte{}), make([]byte, random), strings.Repeat("shipped ", same/8)
		var text []byte
		for n := range lines {
			_, _ = rng.Read(note) // it never fails
			text = fmt.Appendf(text, `{"id":%d,"note":"%x","status":"%s"}`+"\n", n, note, status)
			if (n+1)%perBatch != 0 {
				continue
			}
			if !yield(codec, text) {
				return
			}
			text = text[:0]
		}
	}
}

// randomLines returns lines that can't be compressed much.
func randomLines(count, perBatch, length int) batches {
	return func(yield func(batch.Codec, []byte) bool) {
		rng := rand.NewChaCha8([32]byte{})
		random, text := make([]byte, perBatch*length*3/4), make([]byte, perBatch*length)
		for range count {
			_, _ = rng.Read(random) // it never fails
			base64.RawStdEncoding.Encode(text, random)
			for end := length; end <= len(text); end += length {
				text[end-1] = '\n'
			}
			if !yield(batch.CodecNone, text) {
				return
			}
		}
	}
}

// withBomb adds a batch that is small on disk, but has more text than all others. An estimate of the
// length of the text, from a sample of the batches, is then much too small.
func withBomb(all batches, at int) batches {
	return func(yield func(batch.Codec, []byte) bool) {
		n := 0
		for codec, lines := range all {
			if n == at && !yield(batch.CodecZstd, bytes.Repeat(append(bytes.Repeat([]byte("a"), 999), '\n'), 90_000)) {
				return
			}
			if !yield(codec, lines) {
				return
			}
			n++
		}
	}
}

// writeLargeLogs creates the log directory of a broker with all large logs. The directory texts has
// the files that are expected in a mount: <partition>/values.
func writeLargeLogs(t *testing.T) (logs, texts string) {
	t.Helper()
	logs, texts = testbatch.Broker(t, nil), t.TempDir()
	var g errgroup.Group
	for name, all := range largeLogs() {
		fixture.MkdirAll(t, filepath.Join(logs, name))
		fixture.MkdirAll(t, filepath.Join(texts, name))
		g.Go(func() error {
			text, err := os.Create(filepath.Join(texts, name, "values"))
			if err != nil {
				return err
			}
			defer text.Close()
			return writeLog(filepath.Join(logs, name), text, all)
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	return logs, texts
}

// writeLog writes the segments of a partition, and its values to text.
func writeLog(dir string, text io.Writer, all batches) error {
	const segmentBytes = 32 << 20
	s := newLargeSegment(0)
	for codec, lines := range all {
		if _, err := text.Write(lines); err != nil {
			return err
		}
		if err := s.append(codec, lines); err != nil {
			return err
		}
		if len(s.log) < segmentBytes {
			continue
		}
		if err := s.write(dir); err != nil {
			return err
		}
		s = newLargeSegment(s.next)
	}
	return s.write(dir)
}

// largeSegment is a segment in memory, with its indexes.
type largeSegment struct {
	base, next int64
	log        []byte
	index      *index.Builder
	builder    batch.Builder
}

func newLargeSegment(base int64) *largeSegment {
	return &largeSegment{base: base, next: base, index: index.NewBuilder(base, 4096)}
}

// append adds a batch. All records have the same timestamp.
func (s *largeSegment) append(codec batch.Codec, lines []byte) error {
	const timestamp = 1_700_000_000_000
	position := len(s.log)
	s.builder.Begin(s.log, batch.BuilderOptions{Codec: codec, Level: 1})
	s.builder.AppendLines(timestamp, lines, math.MaxInt)
	count := int64(s.builder.Count())
	log, err := s.builder.Finish()
	if err != nil {
		return err
	}
	batch.SetBaseOffset(log[position:], s.next)
	batch.SetPartitionLeaderEpoch(log[position:], 0)
	s.log, s.next = log, s.next+count
	s.index.Add(s.next-1, timestamp, int64(position), len(log)-position)
	return nil
}

// write writes the files of the segment.
func (s *largeSegment) write(dir string) error {
	s.index.Close()
	for suffix, content := range map[string][]byte{
		layout.SuffixOffset: s.index.Offsets(), layout.SuffixTime: s.index.Times(), layout.SuffixLog: s.log,
	} {
		if err := os.WriteFile(filepath.Join(dir, layout.SegmentFile(s.base, suffix)), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}
