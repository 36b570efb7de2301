// Package manifest tells whether a copy of a partition's directory is complete.
//
// A copier lists a directory, and reads its files later. If the cleaner runs in between, the copy can get old segments without the
// records that newer segments have made redundant, and miss those newer segments. Nothing in the segments shows that.
//
// So each listing of a partition in raw/ has a manifest: an empty file whose name describes the segments of that listing. A copy
// is complete if it has these segments. A name reaches the copier together with the listing. So it doesn't matter in which order the
// copier reads files, which ones it skips as unchanged, or which process cleans the log.
package manifest

import (
	"fmt"
	"hash/fnv"
	"io"
	"strings"
)

const (
	// The dot hides a manifest from globs, and makes most copiers take it first.
	prefix = ".klogfs-manifest"
	format = prefix + "_%d_%d_%d_%d_%d_%d_%x"

	// IncompleteFile replaces the manifest when an incomplete copy is opened for writing. Only the user removes it.
	IncompleteFile = ".klogfs-incomplete"

	// Samples is Manifest.Samples for a compacted log. Sizes aren't enough there: a cleaned segment can have the size of the old one.
	Samples     = 8
	sampleBytes = 4096
)

// A Manifest describes the segments of a log at one moment.
type Manifest struct {
	// Modified is when a segment last changed, in seconds since 1970. It is the time of the manifest's file.
	Modified int64
	// First and Last are the base offsets of the first and the last segment.
	First, Last int64
	// Size is that of the last segment, which may be longer in a copy. The next batch there begins at the offset End, or before it.
	Size, End int64
	// Sum is the sum of Hash for all segments, with so many Samples of each.
	Samples uint8
	Sum     uint64
}

// Name returns the name of the manifest's file.
func (m Manifest) Name() string {
	return fmt.Sprintf(format, m.Modified, m.First, m.Last, m.Size, m.End, m.Samples, m.Sum)
}

// Parse is the reverse of Name. It returns false for any other name.
func Parse(name string) (Manifest, bool) {
	if !strings.HasPrefix(name, prefix) {
		return Manifest{}, false
	}
	var m Manifest
	_, err := fmt.Sscanf(name, format, &m.Modified, &m.First, &m.Last, &m.Size, &m.End, &m.Samples, &m.Sum)
	return m, err == nil && m.Size >= 0 && m.Name() == name
}

// Is reports whether a name is that of a manifest.
func Is(name string) bool {
	_, ok := Parse(name)
	return ok
}

// Hash identifies the first size bytes of a segment by evenly spread samples, so its cost doesn't grow with the size.
func Hash(log io.ReaderAt, base, size int64, samples uint8) (uint64, error) {
	h := fnv.New64a()
	fmt.Fprintln(h, base, size)
	length := min(size, sampleBytes)
	count := min(int64(samples), (size+sampleBytes-1)/sampleBytes)
	for i := range count {
		position := (size - length) * i / max(count-1, 1)
		if _, err := io.CopyN(h, io.NewSectionReader(log, position, length), length); err != nil {
			return 0, fmt.Errorf("read segment %d at position %d: %w", base, position, err)
		}
	}
	return h.Sum64(), nil
}
