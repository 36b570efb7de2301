package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

// FindFor is like Find, for the records of a topic. A registry may have given the ID to the schemas of two subjects, and
// answers with either. So FindFor prefers the topic's own subjects, if the registry tells them: not all do, and not to all
// users.
func (c *Client) FindFor(ctx context.Context, id schema.ID, topic string) (*schema.Schema, error) {
	byID, err := c.Find(ctx, id)
	if err != nil || id.Number == 0 || c.failing.Load() {
		return byID, err
	}
	s := c.servers[c.first.Load()]
	versions := s.versionsOf(ctx, id)
	if len(versions) == 0 {
		return byID, nil
	}
	found, err := s.closest(ctx, versions, topic, false, *byID)
	if err != nil {
		return nil, err
	}
	forKeys, err := s.closest(ctx, versions, topic, true, *byID)
	if err != nil {
		return nil, err
	}
	if !forKeys.Equal(found) {
		found.Key = forKeys
	}
	found.ForKeys().Foreign = !slices.ContainsFunc(versions, func(v schema.Version) bool { return !schema.OwnershipOf(v.Subject, topic, true).IsForeign() })
	return found, nil
}

// versionsOf returns the versions that have an ID, or none if the server doesn't tell.
func (s *server) versionsOf(ctx context.Context, id schema.ID) (versions []schema.Version) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	found, _ := s.api.SchemaVersionsByID(sr.WithParams(ctx, sr.ShowDeleted), int(id.Number))
	for _, v := range found {
		versions = append(versions, schema.NewVersion("", v.Subject, v.Version))
	}
	return versions
}

// closest returns the schema of the topic's own subject, or else the one that the server has returned for the ID.
func (s *server) closest(ctx context.Context, versions []schema.Version, topic string, keys bool, byID schema.Schema) (*schema.Schema, error) {
	ownership := func(v schema.Version) schema.Ownership { return schema.OwnershipOf(v.Subject, topic, keys) }
	own := slices.MinFunc(versions, func(a, b schema.Version) int { return cmp.Compare(ownership(a), ownership(b)) })
	if len(versions) == 1 || ownership(own) >= schema.Shared {
		return &byID, nil
	}
	root, err := s.byVersion(ctx, own)
	if err != nil || root.Text == byID.Text {
		return &byID, nil //nolint:nilerr // a user may be allowed to read IDs, but not subjects
	}
	return root.Resolve(func(v schema.Version) (registered, error) { return s.byVersion(ctx, v) })
}
