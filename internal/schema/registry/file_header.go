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

// latestID returns the ID of the latest version in the topic's subject, or 0 if none is known. The result is always the same.
func (all *answers) latestID() int32 {
	if all.subject.Load() == nil {
		id, _ := all.askLatestID() // warnOfHeader needs no registry
		all.subject.CompareAndSwap(nil, &id)
	}
	return *all.subject.Load()
}

func (all *answers) askLatestID() (int32, error) {
	owner := schema.Owner{Topic: all.e.tp.Topic, Keys: all.areForKeys()}
	found, err := all.e.r.askLatest(owner.DefaultSubject(), all.e.tp)
	return found.ID, err
}

// hasNewVersion reports whether a new edition would get another result from latestID.
func (all *answers) hasNewVersion() bool {
	known := all.subject.Load()
	if known == nil {
		return false
	}
	id, err := all.askLatestID()
	return err == nil && id != *known
}

// ownSchemaOf returns the answer for the ID at the start of a field, if the topic's subject has it, and sets the payload. Without
// a subject it looks up no ID, because plain data can begin like millions of them.
func (e *edition) ownSchemaOf(f *field, from *answers, p *payload) *answer {
	wire := schema.SplitWith(f.data, nil, &p.Payload)
	if wire == nil {
		return nil
	}
	id, latest := wire.Parse(), from.latestID()
	if latest == 0 || id.Number > max(latest, smallIDs) {
		return nil
	}
	a := from.of(wire)
	switch {
	case a.err != nil:
		return nil
	case id.Number == 0, id.Number == latest: // no GUID matches by chance
	case from.areForKeys() && !a.schema.OfKeys, !from.areForKeys() && !a.schema.OfValues:
		return nil
	}
	return a
}

// warnOfHeader warns if a field that fits the file would also fit it without an ID at its start. That ID may be of another
// subject, or of a registry that klogfs doesn't know.
func (e *edition) warnOfHeader(f *field, from *answers) {
	var rest payload
	wire := schema.SplitWith(f.data, nil, &rest.Payload)
	if wire == nil || from.file.loggedHeader.Load() {
		return
	}
	id := wire.Parse()
	if id.Number == 0 || id.Number >= smallIDs {
		return
	}
	if _, err := e.r.decoders.decode(nil, from.file, new(rest)); err != nil || from.file.loggedHeader.Swap(true) {
		return
	}
	cause := fmt.Sprintf("the %s fits %s, but may instead begin with a registry's header for the ID %s; "+
		"if the producer uses a registry, read with that instead of --decode", f.name, from.file.name, id)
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
