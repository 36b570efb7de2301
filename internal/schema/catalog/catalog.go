// Package catalog finds schemas in the records of a schema registry's topic, which is usually named _schemas.
//
// It reads what Confluent's registry, Karapace and Redpanda write. Unlike a registry, it never forgets a schema,
// because records that were written with a deleted schema can still exist.
package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"sync"

	"klogfs/internal/schema"
)

const (
	// maxMemory is the most bytes that a catalog uses.
	maxMemory = 256 << 20
	// entrySize and linkSize estimate the memory of an entry and of a reference, without their strings.
	entrySize, linkSize = 1000, 100
)

// ErrFull is returned for a record that the catalog has no memory for.
var ErrFull = fmt.Errorf("the schemas need more than %d MiB of memory; use --schema-registry for the others", maxMemory>>20)

// Catalog is an append-only list of the versions of subjects. It is safe for concurrent use.
type Catalog struct {
	mu      sync.RWMutex
	entries []entry
	sum     uint64 // of entries and names
	// byID and byVersion have positions in entries, in ascending order. Under schema.Latest, byVersion has all versions
	// of a subject.
	byID      map[schema.ID][]int
	byVersion map[schema.Version][]int
	// names has all changes of aliases and associations, and namings is their number.
	names   map[name][]naming
	namings int

	// Find doesn't use the other fields, so they can change without a new snapshot.
	definitions map[contextID]*definition
	texts       map[string]string
	live        liveVersions
	removed     map[schema.Version]bool // by a tombstone
	settings    map[setting]json.RawMessage
	retired     map[int32]string // the checksum for each retired ID
	highestID   int32
	sequence    int64 // the highest one of all keys
	free        int   // bytes
}

// An entry says that a version of a subject has a schema.
type entry struct {
	version  schema.Version
	guid     schema.ID
	contract Contract
	*definition
}

// A definition is what an ID means in a context. All subjects that have the ID share it.
type definition struct {
	schema.Registered[target]
	id     int32
	digest digest
}

type contextID struct {
	context string
	id      int32
}

// A target is a version of a subject, as it was when the entry at a position was added.
type target struct {
	version  schema.Version
	position int
}

// New returns an empty catalog.
func New() *Catalog {
	return &Catalog{
		byID: map[schema.ID][]int{}, byVersion: map[schema.Version][]int{}, names: map[name][]naming{},
		definitions: map[contextID]*definition{}, texts: map[string]string{},
		live: liveVersions{}, removed: map[schema.Version]bool{}, settings: map[setting]json.RawMessage{},
		retired: map[int32]string{}, sequence: -1, free: maxMemory,
	}
}

// Add adds the next record of the topic, and copies what it keeps. It ignores records that aren't about a schema, a
// setting or the name of a subject. It returns an error if it skips a schema because the record is malformed or the catalog is full.
func (c *Catalog) Add(key, value []byte) error {
	k, ok, err := parseKey(key)
	if !ok {
		return cmp.Or(err, c.deleteSubject(key, value), c.addName(key, value), c.addMode(key, value), c.addRetired(key, value))
	}
	if len(value) == 0 {
		c.remove(k.version())
		return nil
	}
	r, err := parseRecord(k, value)
	if err == nil {
		err = c.add(r)
	}
	if err != nil {
		return fmt.Errorf("version %d of subject %.100q: %w", k.Version, k.Subject, err)
	}
	return nil
}

// remove applies a tombstone.
func (c *Catalog) remove(v schema.Version) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live.remove(v)
	if len(c.byVersion[v]) > 0 {
		c.removed[v] = true
	}
}

func (c *Catalog) add(r *record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	current := c.definitions[contextID{r.version.Context, r.ID}]
	if r.sequence != nil {
		// Two Redpanda brokers can assign an ID at the same time. The first record wins, and the other broker tries again.
		if *r.sequence <= c.sequence && current != nil && current.digest != r.digest {
			return nil
		}
		c.sequence = max(c.sequence, *r.sequence)
	}
	if !c.repeats(r, current) {
		if err := c.append(r, current); err != nil {
			return err
		}
	}
	c.highestID = max(c.highestID, r.ID)
	delete(c.removed, r.version)
	if r.Deleted {
		c.live.remove(r.version)
	} else {
		c.live.add(r.version)
	}
	return nil
}

// repeats reports whether r adds nothing to the catalog. A registry writes a record again to mark it as deleted,
// which must not take the ID back from a schema that was imported since.
func (c *Catalog) repeats(r *record, current *definition) bool {
	positions := c.byVersion[r.version]
	if len(positions) == 0 {
		return false
	}
	e := c.entries[positions[len(positions)-1]]
	return e.id == r.ID && e.digest == r.digest && (r.Deleted || e.definition == current && e.guid == r.guid)
}

// append adds an entry. d is what the ID has meant so far, or nil.
func (c *Catalog) append(r *record, d *definition) error {
	if d != nil && d.digest != r.digest {
		d = nil
	}
	size := entrySize + len(r.version.Context) + len(r.version.Subject) + len(r.Metadata) + len(r.RuleSet)
	if d == nil {
		size += c.definitionSize(r)
	}
	if err := c.reserve(size); err != nil {
		return err
	}
	if d == nil {
		d = c.define(r)
	}
	e := entry{r.version, r.guid, r.Contract, d}
	position := len(c.entries)
	c.entries = append(c.entries, e)
	c.sum = e.addTo(c.sum)
	for _, id := range []schema.ID{{Number: r.ID}, r.guid} {
		if id != (schema.ID{}) {
			c.byID[id] = append(c.byID[id], position)
		}
	}
	for _, v := range []schema.Version{r.version, latestOf(r.version)} {
		c.byVersion[v] = append(c.byVersion[v], position)
	}
	return nil
}

// reserve takes some bytes of the catalog's memory.
func (c *Catalog) reserve(size int) error {
	if size > c.free {
		return ErrFull
	}
	c.free -= size
	return nil
}

// definitionSize returns how much memory define takes.
func (c *Catalog) definitionSize(r *record) int {
	size := len(r.Type)
	if _, ok := c.texts[r.Text]; !ok {
		size += len(r.Text)
	}
	for _, ref := range r.References {
		size += linkSize + len(ref.Name) + len(ref.Subject)
	}
	return size
}

// define makes the schema of r the meaning of its ID.
func (c *Catalog) define(r *record) *definition {
	if _, ok := c.texts[r.Text]; !ok {
		c.texts[r.Text] = r.Text
	}
	d := &definition{id: r.ID, digest: r.digest}
	d.Type, d.Text, d.Encrypted = r.Type, c.texts[r.Text], schema.Encrypts(r.RuleSet)
	d.Links = make([]schema.Link[target], len(r.References))
	for i, ref := range r.References {
		v := schema.NewVersion(r.version.Context, ref.Subject, int(ref.Version))
		if v.Number == schema.Latest {
			v.Number = c.live.latest(v)
		}
		d.Links[i] = schema.Link[target]{Name: ref.Name, To: target{v, len(c.entries)}}
	}
	c.definitions[contextID{r.version.Context, r.ID}] = d
	return d
}
