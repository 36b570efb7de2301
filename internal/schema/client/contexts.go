package client

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// A registry looks in other contexts only for the very subject that it gets. That misses subjects that are named after the
// topic and a record, or after the source of MirrorMaker's copy. So this file asks each context, as _schemas would show them.

// elsewhere is what an ID means outside the default context.
type elsewhere struct {
	answers []*answer
	// isWhole is set if the registry has listed its contexts, and each has answered.
	isWhole bool
}

// askElsewhere asks all other contexts, once for keys and values.
func (l *lookup) askElsewhere(ctx context.Context) (*elsewhere, error) {
	switch {
	case l.elsewhere != nil:
		return l.elsewhere, nil
	case strings.Contains(l.server.url, "/contexts/"): // the user has chosen one
		return &elsewhere{isWhole: true}, nil
	}
	contexts, err := optional(ctx, l.server, get[[]string](l.server, "/contexts"))
	if err != nil {
		return nil, err
	}
	found := &elsewhere{isWhole: len(contexts) > 0}
	for _, name := range slices.Sorted(slices.Values(contexts)) {
		if err := l.askContext(ctx, strings.TrimPrefix(name, "."), found); err != nil {
			return nil, err
		}
	}
	l.elsewhere = found
	return found, nil
}

// askContext adds the answer of a context, unless it is the default one.
func (l *lookup) askContext(ctx context.Context, name string, found *elsewhere) error {
	if name == "" {
		return nil
	}
	a, err := l.ask(ctx, schema.Version{Context: name}.QualifiedSubject())
	f, failed := errors.AsType[*failure](err)
	switch {
	case err == nil:
		found.answers = append(found.answers, a)
	case failed && isRefusal(f):
		found.isWhole = false
	case !errors.Is(err, schema.ErrNotFound):
		return err
	}
	return nil
}

// contradicts reports whether another context has another schema.
func (e *elsewhere) contradicts(a *answer) bool {
	return slices.ContainsFunc(e.answers, func(other *answer) bool { return other.Schema.Schema != a.Schema.Schema })
}

// preferOwnContext takes the result for an owner's subject. If no subject of the topic has the ID there, it returns the answer
// of a context where one has. If the default context lacks the ID, any other one counts, unless they disagree.
func (l *lookup) preferOwnContext(ctx context.Context, o schema.Owner, first *answer, cause error) (*answer, error) {
	if cause != nil && !errors.Is(cause, schema.ErrNotFound) || !l.mayBeElsewhere(o, first) {
		return first, cause
	}
	others, err := l.askElsewhere(ctx)
	switch {
	case err != nil:
		return nil, err
	case len(others.answers) == 0:
		return first, cause
	}
	// The registry has followed an alias, so the first answer may be the right one though its subject has another name.
	alias, err := l.server.aliasOf(ctx, o.Subject())
	if err != nil {
		return nil, err
	}
	best := slices.MinFunc(others.answers, func(a, b *answer) int { return o.Compare(a.closest(o), b.closest(o)) })
	if alias.Subject == "" && (best.ownership(o).IsOwn() || cause != nil && others.isWhole && !others.contradicts(best)) {
		return best, nil
	}
	return first, cause
}

// mayBeElsewhere reports whether nothing has shown the topic's context yet. first is nil if the ID wasn't found.
func (l *lookup) mayBeElsewhere(o schema.Owner, first *answer) bool {
	if first != nil && len(first.versions) == 0 && first.Subject == "" { // such a registry has no contexts
		return false
	}
	for _, a := range l.bySubject {
		if a.ownership(o) < schema.Shared && (a == first || l.elsewhere == nil) {
			return false
		}
	}
	return true
}

// askWithoutRight returns the default context's answer for a user who may not name the owner's subject, as for a topic of dead
// letters. That subject may be in another context, so it returns the cause if one of them has another schema.
func (l *lookup) askWithoutRight(ctx context.Context, o schema.Owner, cause error) (*answer, error) {
	a, err := l.ask(ctx, "")
	switch {
	case errors.Is(err, schema.ErrNotFound):
		return nil, cause
	case err != nil, len(a.versions) > 0 && !a.isForeign(o):
		return a, err
	case o.Keys && l.bySubject[schema.Owner{Topic: o.Topic}.DefaultSubject()] != nil:
		// Decoding values must not require access to the subject of the keys.
		return nil, cause
	}
	others, err := l.askElsewhere(ctx)
	switch {
	case err != nil:
		return nil, err
	case others.contradicts(a):
		return nil, cause
	case !others.isWhole:
		l.server.contextsWarning.Do(func() {
			l.server.log.Warn("the registry denies the topic's subject, so IDs are taken from the default context; "+
				"get the right to read the subject, or end the registry's URL in /contexts/.NAME",
				slog.String("subject", o.Subject()))
		})
	}
	return a, nil
}
