package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"klogfs/internal/schema"
)

// Snapshot is a catalog as it was at one time. Its answers never change. Two snapshots of a catalog are equal if no
// record between them has added a schema or a version of a subject, or has changed an alias or an association.
// The zero value has no schemas.
type Snapshot struct {
	catalog *Catalog
	length  int // of catalog.entries
	namings int
	sum     uint64
	cluster string
}

// Snapshot returns the current state. It takes constant time.
func (c *Catalog) Snapshot() Snapshot {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return Snapshot{catalog: c, length: len(c.entries), namings: c.namings, sum: c.sum}
}

// For returns the snapshot for the topics of a cluster, which prefers that cluster's associations.
func (s Snapshot) For(cluster string) Snapshot {
	s.cluster = cluster
	return s
}

// Sum returns a checksum of all that Find can return. It depends only on the records, and is 0 at first.
func (s Snapshot) Sum() uint64 { return s.sum }

// addTo returns the checksum of the entries up to e, given that of the entries before it.
func (e entry) addTo(sum uint64) uint64 {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 256), sum)
	b = appendStrings(b, e.version.Context, e.version.Subject, string(e.guid.GUID[:]), string(e.digest[:]))
	b = binary.AppendVarint(binary.AppendVarint(b, int64(e.version.Number)), int64(e.id))
	for _, link := range e.Links {
		b = binary.AppendVarint(b, int64(link.To.version.Number)) // the digest doesn't say which one was the latest
	}
	next := sha256.Sum256(b)
	return binary.BigEndian.Uint64(next[:])
}

// follow returns the schema that a reference means: the last one of that version before the reference. Compaction can
// leave only a later copy of the record, so the next choice is the first one after it. The caller must hold mu.
func (s Snapshot) follow(t target) (schema.Registered[target], error) {
	positions := s.visible(s.catalog.byVersion[t.version])
	if len(positions) == 0 {
		return schema.Registered[target]{}, t.version.NotFound()
	}
	before, _ := slices.BinarySearch(positions, t.position)
	return s.catalog.entries[positions[max(before-1, 0)]].Registered, nil
}

// visible returns the positions that the snapshot includes.
func (s Snapshot) visible(positions []int) []int {
	n, _ := slices.BinarySearch(positions, s.length)
	return positions[:n]
}
