package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

// A lookup asks one server what an ID means for a topic. Keys and values share its answers.
type lookup struct {
	server *server
	id     schema.ID
	// firstText is the schema in the first answer, or "".
	firstText string
	// cluster is "" unless the result may depend on it.
	cluster string
	// elsewhere is nil before the other contexts were asked.
	elsewhere *elsewhere

	bySubject  map[string]*answer
	missing    map[string]bool // by subject
	references map[schema.Version]registered
}

// An answer is the schema that a registry has returned for an ID and a subject.
type answer struct {
	contract
	// versions are those that have the ID in the schema's context. Not all registries tell.
	versions []schema.Version
}

func newLookup(s *server, id schema.ID) *lookup {
	return &lookup{
		server: s, id: id,
		bySubject: map[string]*answer{}, missing: map[string]bool{}, references: map[schema.Version]registered{},
	}
}

// ask returns the answer for a subject, which may be "".
func (l *lookup) ask(ctx context.Context, subject string) (*answer, error) {
	if known := l.bySubject[subject]; known != nil {
		return known, nil
	}
	if l.missing[subject] {
		return nil, schema.ErrNotFound
	}
	path := fmt.Sprint("/schemas/ids/", l.id.Number)
	found, err := request(withSubject(ctx, subject), l.server, get[contract](l.server, path))
	if err != nil {
		l.missing[subject] = errors.Is(err, schema.ErrNotFound)
		return nil, err
	}
	if found.Schema.Schema == "" {
		return nil, errNoRegistry
	}
	l.firstText = cmp.Or(l.firstText, found.Schema.Schema)
	a := &answer{contract: found}
	a.versions, err = l.versionsOf(ctx, &found, subject)
	if err != nil {
		return nil, err
	}
	l.bySubject[subject] = a
	return a, nil
}

// versionsOf returns the versions that have the ID, in the context where the registry has found it for a subject.
func (l *lookup) versionsOf(ctx context.Context, found *contract, subject string) (versions []schema.Version, _ error) {
	mayHideContext := found.Subject == "" && len(found.References) > 0
	for _, known := range l.bySubject {
		if !mayHideContext && known.Subject == found.Subject && known.Schema.Schema == found.Schema.Schema {
			return known.versions, nil
		}
	}
	list, err := optional(withSubject(ctx, subject, sr.ShowDeleted), l.server, func(ctx context.Context) ([]sr.SubjectVersion, error) {
		return l.server.api.SchemaVersionsByID(ctx, int(l.id.Number))
	})
	for _, v := range list {
		versions = append(versions, schema.NewVersion("", v.Subject, v.Version))
	}
	return versions, err
}

// choose returns the schema of an answer with its references. A registry may have given the ID to the schemas of two
// subjects, and answers with either. So choose prefers the topic's own.
func (l *lookup) choose(ctx context.Context, a *answer, o schema.Owner) (*schema.Schema, error) {
	found := a.contract
	if len(a.versions) > 1 && a.ownership(o) < schema.Shared {
		own, err := optional(ctx, l.server, l.server.versionGetter(a.closest(o)))
		if err != nil {
			return nil, err
		}
		if own.Schema.Schema != "" && own.Schema.Schema != found.Schema.Schema {
			found = own
		}
	}
	root, err := convert(found, a.context(o))
	if err != nil {
		return nil, err
	}
	return root.Resolve(func(v schema.Version) (registered, error) { return l.reference(ctx, v) })
}

func (l *lookup) reference(ctx context.Context, v schema.Version) (registered, error) {
	if known, ok := l.references[v]; ok {
		return known, nil
	}
	found, err := l.server.byVersion(ctx, v)
	if err == nil {
		l.references[v] = found
	}
	return found, err
}

// closest returns the version whose subject is closest to an owner, as far as the registry tells.
func (a *answer) closest(o schema.Owner) schema.Version {
	if len(a.versions) == 0 {
		return schema.NewVersion("", a.Subject, schema.Latest)
	}
	return slices.MinFunc(a.versions, o.Compare)
}

func (a *answer) ownership(o schema.Owner) schema.Ownership { return o.Of(a.closest(o)) }

// context returns that of the schema. Its references are relative to it.
func (a *answer) context(o schema.Owner) string {
	if len(a.versions) == 0 && a.Subject == "" {
		return o.Named.Context
	}
	return cmp.Or(schema.NewVersion("", a.Subject, 0).Context, a.closest(o).Context)
}

// isForeign reports whether all subjects are known to be made for other data than the owner's.
func (a *answer) isForeign(o schema.Owner) bool {
	return len(a.versions) > 0 && !slices.ContainsFunc(a.versions, func(v schema.Version) bool { return !o.Of(v).IsForeign() })
}
