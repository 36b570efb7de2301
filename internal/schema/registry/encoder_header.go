package registry

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// This file keeps values without a registry's header out of a topic whose consumers need one.

// CheckHeadersWith makes the encoder look at the topic before it writes the first value with a file, which has no header.
func (e *Encoder) CheckHeadersWith(newest func() (schema.NewestValues, error)) {
	e.newestValues = newest
}

// checkHeaderless returns an error if the topic's consumers need a registry's header.
func (e *Encoder) checkHeaderless() error {
	if e.newestValues == nil || e.takesHeaderless.Load() {
		return nil
	}
	_, err := e.await(func() (*answer, error) { return nil, e.judgeHeaderless() })
	if err != nil {
		return fmt.Errorf("%w: %w", format.ErrNoSchema, err)
	}
	e.takesHeaderless.Store(true)
	return nil
}

// judgeHeaderless refuses what it is sure of, and what it can't check now.
func (e *Encoder) judgeHeaderless() error {
	newest, err := e.newestValues()
	if err != nil {
		return fmt.Errorf("the topic's newest values may need a registry's header, and can't be read: %w", err)
	}
	if newest.AreLikeGlue {
		return errors.New("the topic's newest values have the header of AWS Glue, which klogfs can't write; " +
			"to store values without it, use klogfs produce --force")
	}
	if len(newest.IDs) == 0 {
		return nil
	}
	subject := schema.Owner{Topic: e.tp.Topic}.DefaultSubject()
	latest, err := e.r.askLatest(subject, e.tp)
	if err != nil && newest.MostHaveIDs { // else a producer with a file needs no registry
		return fmt.Errorf("--decode writes no registry's header, but the topic's newest values have one, and the subject %s can't be looked up: %w; "+
			"to store values without it, use klogfs produce --force", subject, err)
	}
	if latest.ID == 0 {
		return nil
	}
	for _, id := range newest.IDs {
		_, err := e.r.findFor(id, e.tp, false) // plain Avro may only look as if it had one
		if err == nil || errors.Is(err, format.ErrUnavailable) {
			return fmt.Errorf("--decode writes no registry's header, but the topic has the subject %s, and its newest values have the schema ID %s; "+
				"to write them with one, leave out --decode for this topic, or give klogfs produce --value-schema %[1]s", subject, id)
		}
	}
	return nil
}
