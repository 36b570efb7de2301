package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/logstore/format"
)

// A Registry returns what an ID means for the values and keys of a topic, as client.Client.FindFor does.
type Registry func(ctx context.Context, id schema.ID, topic string) (*schema.Schema, error)

// Outcome is the result of comparing one ID.
type Outcome int

// The outcomes.
const (
	// Same means that the records keep their schema, and Different that they get another.
	Same Outcome = iota
	Different
	// Lacking means that the target has no schema with the ID.
	Lacking
	// Unseen means that the target doesn't tell.
	Unseen
	// Unknown means that the target has a schema, but the backup has none.
	Unknown
)

// A Finding is about an ID in the keys or values of a topic.
type Finding struct {
	Use
	// OldName is the topic's name in the backup, and Name that in the target.
	OldName, Name string
	Outcome       Outcome
	// InBackup is set if the backup has the schema.
	InBackup bool
	// Err is the reason for Unseen. It is also set if the registry has failed, and its topic was used instead.
	Err error
}

// String names the ID and its place.
func (f Finding) String() string {
	return fmt.Sprintf("ID %s in the %ss of %s", f.ID, schema.Owner{Keys: f.Keys}.Field(), f.Name)
}

// Comparison compares the schemas of some records.
type Comparison struct {
	Backup *Topic
	// Registry may be nil. Otherwise it is asked instead of Target.
	Registry Registry
	// Target is the topic of the target's registry. If it can't be read, TargetErr is the reason.
	Target    *Topic
	TargetErr error
	// Restored is nil, or has the records that the restore adds to that topic.
	Restored *Topic
	// IsNewTopic is set if the restore creates the topic. Then a registry that answers has its schemas elsewhere.
	IsNewTopic bool

	findings map[Finding]bool
	// failures counts the registry's failures since its last answer, and failure is the last one.
	failures atomic.Int32
	failure  atomic.Pointer[error]
}

// askedAtOnce is the number of concurrent lookups. After so many failures, the registry counts as down.
const askedAtOnce = 8

// Add adds the IDs in all partitions of a topic that gets a name. A doubtful ID counts if no partition has numbers in its place.
func (c *Comparison) Add(parts []*Uses, name string) {
	if c.findings == nil {
		c.findings = map[Finding]bool{}
	}
	hasNumbers := map[bool]bool{} // by Use.Keys
	for _, u := range parts {
		hasNumbers[false] = hasNumbers[false] || u.selected.hasNumbers[values]
		hasNumbers[true] = hasNumbers[true] || u.selected.hasNumbers[keys]
	}
	for _, u := range parts {
		found := slices.Collect(maps.Keys(u.selected.known))
		for use := range u.selected.doubtful {
			if !hasNumbers[use.Keys] {
				found = append(found, use)
			}
		}
		for _, use := range found {
			c.findings[Finding{Use: use, OldName: u.topic, Name: name}] = true
		}
	}
}

// Run returns a finding for each ID, sorted by topic.
func (c *Comparison) Run(ctx context.Context) ([]Finding, error) {
	var all []Finding
	for f := range c.findings {
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b Finding) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.String(), b.String()))
	})
	var g errgroup.Group
	g.SetLimit(askedAtOnce)
	for i := range all {
		g.Go(func() error {
			c.compare(ctx, &all[i])
			return ctx.Err()
		})
	}
	return all, g.Wait()
}

func (c *Comparison) compare(ctx context.Context, f *Finding) {
	old := c.Backup.meaning(f.ID, schema.Owner{Topic: f.OldName, Keys: f.Keys})
	f.InBackup = old.Err == nil
	now, err := c.findInTarget(ctx, f)
	isElsewhere := c.IsNewTopic && c.Registry != nil && f.Err == nil
	if errors.Is(err, schema.ErrNotFound) && c.Restored != nil && !isElsewhere {
		now, err = c.Restored.find(f)
	}
	switch {
	case errors.Is(err, schema.ErrNotFound):
		f.Outcome = Lacking
	case err != nil:
		f.Outcome = Unseen
		f.Err = cmp.Or(f.Err, err)
	case !f.InBackup:
		f.Outcome = Unknown
	case !registry.Same(old.Schema, now):
		f.Outcome = Different
	case c.isDeleted(f):
		f.Outcome = Lacking
	}
}

// isDeleted reports whether a schema was found in the topic only because compaction hasn't removed it yet.
func (c *Comparison) isDeleted(f *Finding) bool {
	if c.Registry != nil && f.Err == nil {
		return false
	}
	return !c.Target.kept[f.ID] && (c.Restored == nil || !c.Restored.kept[f.ID])
}

// findInTarget returns the schema that the ID has now. Like a reader, it uses the topic if the registry fails.
func (c *Comparison) findInTarget(ctx context.Context, f *Finding) (*schema.Schema, error) {
	if c.Registry != nil {
		found, err := c.ask(ctx, f)
		if !errors.Is(err, format.ErrUnavailable) {
			return found, err
		}
		f.Err = err
	}
	if c.TargetErr != nil {
		return nil, c.TargetErr
	}
	return c.Target.find(f)
}

func (c *Comparison) ask(ctx context.Context, f *Finding) (*schema.Schema, error) {
	if c.failures.Load() >= askedAtOnce {
		return nil, *c.failure.Load()
	}
	pair, err := c.Registry(ctx, f.ID, f.Name)
	if errors.Is(err, format.ErrUnavailable) {
		c.failure.Store(&err)
		c.failures.Add(1)
		return nil, err
	}
	c.failures.Store(0)
	if err != nil {
		return nil, err
	}
	return pair.For(f.Keys)
}

func (t *Topic) find(f *Finding) (*schema.Schema, error) {
	m := t.meaning(f.ID, schema.Owner{Topic: f.Name, Keys: f.Keys})
	return m.Schema, m.Err
}
