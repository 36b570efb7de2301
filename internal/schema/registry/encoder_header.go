package registry

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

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
