package registry

import (
	"cmp"
	"errors"
	"fmt"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
)

// Latest looks for the latest version of a subject that isn't deleted, as schema.Lookup describes it. It returns an error if
// it can't tell whether there is one, or if the topic can't use it.
func (r *Registry) Latest(subject string, tp naming.TopicPartition) (schema.Lookup, error) {
	if !r.shown.hasSubject(r.ctx, subject) {
		return schema.Lookup{}, nil
	}
	found, err := r.askLatest(subject, tp)
	if r.shown != nil {
		found.Candidates = nil
	}
	r.shown.add(schema.ID{Number: found.ID})
	switch {
	case err != nil:
		return schema.Lookup{}, err
	case found.Error != "":
		return schema.Lookup{}, errors.New(found.Error)
	case found.Text == "":
		return found, nil
	}
	var isUseless bool
	if owner, ok := schema.OwnerOf(subject, tp.Topic); ok {
		isUseless = r.isMisread(found, tp, owner.Keys)
	} else {
		found.NotForKeys = r.isMisread(found, tp, true)
		found.NotForValues = r.isMisread(found, tp, false)
		isUseless = found.NotForKeys && found.NotForValues
	}
	if isUseless {
		return schema.Lookup{}, misread(found.ID, tp)
	}
	return found, nil
}

// askLatest asks the finder, and then looks at the topic.
func (r *Registry) askLatest(subject string, tp naming.TopicPartition) (found schema.Lookup, err error) {
	if r.opts.Latest != nil {
		found, err = r.opts.Latest(r.ctx, subject, tp)
		if err == nil {
			return found, nil
		}
	}
	known := r.topic.catchUp(r.ctx, 0, r.opts.Patience)
	found = known.Latest(subject, tp.Topic)
	if !known.isWhole || found.ID == 0 && err != nil {
		return schema.Lookup{}, cmp.Or(err, errors.New(known.notFound))
	}
	if known.isAbsent {
		found.NoRegistry = known.notFound
	}
	return found, nil
}

// isMisread reports whether readers of a topic's keys, or else of its values, get another schema for the ID of a version.
// If they get none, the encoder reports that when it asks for the ID.
func (r *Registry) isMisread(latest schema.Lookup, tp naming.TopicPartition, keys bool) bool {
	id := schema.ID{Number: latest.ID}
	differs := func() bool {
		read, err := r.findFor(id, tp, keys)
		return err == nil && read.Text != latest.Text
	}
	if !differs() {
		return false
	}
	r.asked.forget(id, tp, keys) // the reply may be older than the subject
	return differs()
}

func misread(id int32, tp naming.TopicPartition) error {
	return fmt.Errorf("another subject has its ID %d too, so readers of %s may take another schema; "+
		"register it under the topic's own subject", id, tp.Topic)
}
