package registry

import (
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// The five bytes of a registry's header can pass for fields of plain Avro. This file tells the two apart for a topic with a file.

// smallIDs is above the numbers that a registry reaches by counting.
const smallIDs = 1 << 24

func isSmall(id schema.ID) bool { return id.Number > 0 && id.Number < smallIDs }

// A latestVersion has the ID of the newest version in the topic's subject. The ID is 0 if the subject is missing or the lookup failed.
type latestVersion struct {
	id  int32
	err error
}

// latest asks for the latest version once, so that the text of the edition stays the same.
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
	return now.err == nil && (now.id != known.id || errors.Is(known.err, format.ErrUnavailable))
}

// isOwn reports whether a subject of the topic has a schema, if that can matter for the text.
func (all *answers) isOwn(s *schema.Schema) bool {
	if s == nil || all.subject.Load() == nil {
		return false
	}
	if all.areForKeys() {
		return s.Owners.Keys
	}
	return s.Owners.Values
}

// ownSchemaOf returns the answer for an ID if the topic's subject has it, and fails if it can't tell. Without a subject it
// looks up no ID, because plain data can begin like millions of them.
func (all *answers) ownSchemaOf(wire schema.WireID) (*answer, error) {
	id, latest := wire.Parse(), all.latest()
	if latest.id == 0 || id.Number > max(latest.id, smallIDs) {
		return nil, latest.err
	}
	switch a := all.of(wire); {
	case errors.Is(a.err, format.ErrUnavailable), errors.Is(a.err, errNotAsked):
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
	if !isSmall(id) || from.file.loggedHeader.Load() {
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
