// Package registry decodes the keys and values of records with the schemas that they refer to, and encodes them.
//
// A Registry finds schemas in the topic where a schema registry stores them, or asks a finder for them. Schemas appear
// while files are open, but the text of an open file must not change. So each partition has an edition, which remembers
// every answer that it has given. It still looks up an ID that it hasn't seen, so tail -f decodes records with a new
// schema. When one of its answers no longer holds, files that are opened later get a new edition.
package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// DefaultTopic is the topic in which registries store their schemas, unless kafkastore.topic names another one.
const DefaultTopic = "_schemas"

// Options configure a Registry.
type Options struct {
	// Log receives a warning for each schema that is missing, or doesn't fit a record.
	Log *slog.Logger
	// Topic is the name of the topic with the schemas.
	Topic string
	// Finders are asked in their order, before the topic is read.
	Finders []Finder
	// LastResort is nil, or is asked if the finders are unavailable and the topic lacks a schema. It returns nil if it does too.
	LastResort func(id schema.ID, topic string) *schema.Schema
	// Latest is nil, or looks for a subject before the topic is read.
	Latest SubjectFinder
	// Serdes say which topics have data of other serializers than Confluent's.
	Serdes serde.Rules
	// Files has the schema for each of Serdes.Files.
	Files map[string]*schema.Schema
	// Patience is how long a reader waits for the topic. 0 means no limit.
	Patience time.Duration
}

// A Finder asks another process for the schema of a record in a partition.
type Finder func(ctx context.Context, id schema.ID, tp naming.TopicPartition) (*schema.Schema, error)

// A SubjectFinder asks another process for the latest version of a subject.
type SubjectFinder func(ctx context.Context, subject string, tp naming.TopicPartition) (schema.Lookup, error)

// Registry implements format.Registry. It is safe for concurrent use.
type Registry struct {
	opts Options
	// ctx ends when the registry is closed.
	ctx    context.Context
	cancel context.CancelFunc

	topic    topic
	files    map[string]*answer
	glueJSON *answer
	asked    *asked
	decoders *decoders
	encoders compiler[schema.Encoder]
	// shown is nil unless ShowOnly was called.
	shown *Shown

	mu sync.Mutex
	// These have the schemas that were logged because they are missing, and because a record didn't fit.
	missing, unfit map[string]bool
}

// New returns a registry. It reads nothing before a record needs a schema.
func New(opts Options) *Registry {
	r := &Registry{opts: opts, asked: newAsked(opts.Finders), decoders: newDecoders(), encoders: newCompiler(compileEncoder)}
	r.missing, r.unfit = map[string]bool{}, map[string]bool{}
	r.files, r.glueJSON = fileAnswers(opts.Files), glueJSON()
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.topic.init(opts.Topic, opts.Log)
	return r
}

// ReadFrom sets the source that has the topic, or finds schemas itself. Call it before any record is formatted. A store is
// opened with its registry, so this can't be an option.
func (r *Registry) ReadFrom(s schema.Origin) {
	if finder := s.Finder; finder != nil {
		r.asked.finders = append(r.asked.finders, finder.FindSchema)
		if r.opts.Latest == nil {
			r.opts.Latest = finder.FindSubject
		}
		return
	}
	r.topic.logs = s.Watch(r.opts.Topic)
	r.topic.cluster = s.ClusterID
}

// ClusterID returns that of the source, or "".
func (r *Registry) ClusterID() string { return r.topic.cluster }

// Close ends all lookups.
func (r *Registry) Close() { r.cancel() }

// For implements format.Registry.
func (r *Registry) For(tp naming.TopicPartition) func() format.Schemas {
	return (&editions{r: r, tp: tp}).current
}

// Find returns the schemas for the values and keys of a partition, as schema.Pair joins them. An error says why they are missing.
func (r *Registry) Find(id schema.ID, tp naming.TopicPartition) (*schema.Schema, error) {
	known := sync.OnceValue(func() contents { return r.contentsFor(id, tp, false, true) })
	var values, keys schema.Meaning
	values.Schema, values.Err = r.find(id, tp, false, known)
	keys.Schema, keys.Err = r.find(id, tp, true, known)
	for _, err := range []error{values.Err, keys.Err} {
		if errors.Is(err, format.ErrUnavailable) { // a pair would keep only its text
			return nil, err
		}
	}
	pair, err := schema.Pair(values, keys)
	return r.shown.only(r.ctx, id, tp, pair, err)
}

// findFor returns the schema for the keys of a partition, or else for its values.
func (r *Registry) findFor(id schema.ID, tp naming.TopicPartition, keys bool) (*schema.Schema, error) {
	return r.find(id, tp, keys, func() contents { return r.contentsFor(id, tp, keys) })
}

// contentsFor returns recent contents of the topic, or the current ones if those lack a schema for keys or values. It may be
// as new as the record.
func (r *Registry) contentsFor(id schema.ID, tp naming.TopicPartition, keys ...bool) contents {
	known := r.topic.catchUp(r.ctx, maxAge, r.opts.Patience)
	for _, forKeys := range keys {
		if _, err := known.find(id, tp, forKeys); err != nil {
			return r.topic.catchUp(r.ctx, 0, r.opts.Patience)
		}
	}
	return known
}

// find asks the finders, and then looks at the contents of the topic. If none has the schema, it returns the first error.
func (r *Registry) find(id schema.ID, tp naming.TopicPartition, keys bool, known func() contents) (*schema.Schema, error) {
	s, first := r.asked.find(r.ctx, id, tp, keys)
	if s != nil {
		return s, nil
	}
	s, err := known().find(id, tp, keys)
	if err == nil {
		return s, nil
	}
	if r.opts.LastResort != nil && errors.Is(first, format.ErrUnavailable) {
		if s = r.opts.LastResort(id, tp.Topic); s != nil {
			return s.For(keys)
		}
	}
	return nil, cmp.Or(first, err)
}

// mostLogged limits the warnings of each kind, because binary data can look like millions of IDs.
const mostLogged = 100

// warn logs that a record can't be decoded, unless that was done for its schema.
func (r *Registry) warn(a *answer, tp naming.TopicPartition, offset int64, cause error) {
	if a.logged.Swap(true) || r.ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	logged := r.unfit
	if a.err != nil {
		logged = r.missing
	}
	if logged[a.name] || len(logged) == mostLogged {
		return
	}
	logged[a.name] = true
	if len(logged) == mostLogged {
		cause = fmt.Errorf("%w; further schemas are not logged", cause)
	}
	r.opts.Log.Warn("records not decoded", slog.String("partition", tp.String()), slog.Int64("offset", offset), slog.Any("cause", cause))
}
