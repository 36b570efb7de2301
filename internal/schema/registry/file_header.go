package registry

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// The five bytes of a registry's header can pass for fields of plain Avro. This file tells the two apart for a topic with a file.

// smallIDs is above the numbers that a registry reaches by counting.
const smallIDs = 1 << 24

// A latestVersion is that of the topic's subject. The ID is 0 if there is none, or if looking for it has failed.
type latestVersion struct {
	id  int32
	err error
}

// latest always returns the same result.
func (all *answers) latest() *latestVersion {
	if all.subject.Load() == nil {
		all.subject.CompareAndSwap(nil, all.askLatest())
	}
	return all.subject.Load()
}

func (all *answers) askLatest() *latestVersion {
	owner := schema.Owner{Topic: all.e.tp.Topic, Keys: all.areForKeys()}
	found, err := all.e.r.askLatest(owner.DefaultSubject(), all.e.tp)
	return &latestVersion{found.ID, err}
}

// hasNewVersion reports whether a new edition would get another latest version.
func (all *answers) hasNewVersion() bool {
	known := all.subject.Load()
	if known == nil {
		return false
	}
	now := all.askLatest()
	return now.err == nil && now.id != known.id
}

// isOwn reports whether a subject of the topic has a schema, if that can matter for the text.
func (all *answers) isOwn(s *schema.Schema) bool {
	return s != nil && all.subject.Load() != nil && (s.OfKeys && all.areForKeys() || s.OfValues && !all.areForKeys())
}

// ownSchemaOf returns the answer for an ID if the topic's subject has it, and fails if it can't tell. Without a subject it
// looks up no ID, because plain data can begin like millions of them.
func (all *answers) ownSchemaOf(wire schema.WireID) (*answer, error) {
	id, latest := wire.Parse(), all.latest()
	if latest.id == 0 || id.Number > max(latest.id, smallIDs) {
		return nil, latest.err
	}
	switch a := all.of(wire); {
	case errors.Is(a.err, schema.ErrUnavailable), errors.Is(a.err, errNotAsked):
		return nil, a.err
	case a.err == nil && (id.Number == 0 || id.Number == latest.id || all.isOwn(a.schema)): // no GUID matches by chance
		return a, nil
	}
	return nil, nil
}

// warnOfHeader is for a field that fits the file. It warns if an ID at its start couldn't be checked for some reason, or if the
// field would also fit without it. That ID may be of another subject, or of a registry that klogfs doesn't know.
func (e *edition) warnOfHeader(f *field, from *answers, wire schema.WireID, unchecked error) {
	id := wire.Parse()
	if id.Number == 0 || id.Number >= smallIDs || from.file.loggedHeader.Load() {
		return
	}
	const firstChecks, thenEvery = 1024, 61 // plain data can always begin so, and a check takes four times as long as decoding
	if from.headerChecks.Load() < firstChecks {
		from.headerChecks.Add(1)
	} else if f.r.Offset%thenEvery != 0 {
		return
	}
	advice := "if the producer uses a registry, read with that instead of --decode"
	if unchecked != nil {
		advice = "that can't be checked: " + unchecked.Error()
	} else if _, err := e.r.decoders.decode(nil, from.file, &payload{Payload: schema.Payload{Data: f.data[len(wire):]}}); err != nil {
		return
	}
	if from.file.loggedHeader.Swap(true) {
		return
	}
	cause := fmt.Sprintf("the %s fits %s, but may instead begin with a registry's header for the ID %s; %s", f.name, from.file.name, id, advice)
	e.r.opts.Log.Warn("records may be misread",
		slog.String("partition", e.tp.String()), slog.Int64("offset", f.r.Offset), slog.String("cause", cause))
}

// CheckHeadersWith makes the encoder look at the topic before it writes the first value with a file, which has no header.
func (e *Encoder) CheckHeadersWith(newest func() (schema.NewestValues, error)) {
	e.newestValues = newest
}

// checkHeaderless returns an error if the topic's consumers need a registry's header.
func (e *Encoder) checkHeaderless() error {
	if e.newestValues == nil || e.takesHeaderless.Load() {
		return nil
	}
	var doubt error
	_, err := e.await(func() (_ *answer, refusal error) {
		doubt, refusal = e.judgeHeaderless()
		return nil, refusal
	})
	if err != nil {
		return fmt.Errorf("%w: %w", format.ErrNoSchema, err)
	}
	if !e.takesHeaderless.Swap(true) && doubt != nil {
		e.r.opts.Log.Warn("values are stored without a header, which their consumers may need",
			slog.String("topic", e.tp.Topic), slog.Any("cause", doubt))
	}
	return nil
}

// judgeHeaderless refuses only what it is sure of. A producer needs no right to read the topic, and no registry.
func (e *Encoder) judgeHeaderless() (doubt, refusal error) {
	newest, unread := e.newestValues()
	if newest.AreLikeGlue {
		return errors.New("the newest values begin like those of AWS Glue, which klogfs can't write"), nil
	}
	if unread == nil && len(newest.IDs) == 0 {
		return nil, nil
	}
	subject := schema.Owner{Topic: e.tp.Topic}.DefaultSubject()
	latest, err := e.r.askLatest(subject, e.tp)
	if err != nil && len(newest.IDs) > 0 {
		return fmt.Errorf("the newest values seem to have schema IDs, and the subject %s can't be looked up: %w", subject, err), nil
	}
	if latest.ID == 0 {
		return nil, nil
	}
	for _, id := range newest.IDs {
		_, err := e.r.findFor(id, e.tp, false) // plain Avro may only look as if it had one
		if err == nil {
			return nil, fmt.Errorf("--decode writes no registry's header, but the topic has the subject %s, and its newest values have the schema ID %s; "+
				"to write them with one, leave out --decode for this topic, or give klogfs produce --value-schema %[1]s", subject, id)
		}
		if errors.Is(err, schema.ErrUnavailable) {
			unread = cmp.Or(unread, err)
		}
	}
	if unread != nil {
		return fmt.Errorf("the topic has the subject %s, and its newest values can't be checked: %w", subject, unread), nil
	}
	return nil, nil
}
