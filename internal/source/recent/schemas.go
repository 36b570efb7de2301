package recent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// AllowPlainJSON lets an encoder store JSON without a schema, if that fits in with the newest values of its topic.
func (r *Reader) AllowPlainJSON(ctx context.Context, encoder format.Encoder, topic string) {
	checker, ok := encoder.(interface{ CheckTopicWith(func() error) })
	if !ok {
		return
	}
	begun := time.Now()
	checker.CheckTopicWith(func() error {
		newest, err := r.find(ctx, topic, begun, search{needsKeys: true, reportsDenial: true})
		if err != nil {
			return fmt.Errorf("the topic's newest records can't be read: %w", err)
		}
		return checkPlain(newest)
	})
}

// GuardHeaders makes an encoder refuse values without a registry's header, if the topic's consumers need one.
func (r *Reader) GuardHeaders(ctx context.Context, encoder format.Encoder, topic string) {
	checker, ok := encoder.(interface {
		CheckHeadersWith(func() (schema.NewestValues, error))
	})
	if !ok {
		return
	}
	begun := time.Now()
	checker.CheckHeadersWith(func() (schema.NewestValues, error) {
		newest, err := r.Newest(ctx, topic, Query{Since: begun})
		return describeValues(newest), err
	})
}

func describeValues(newest []Record) (v schema.NewestValues) {
	const mostIDs = 16 // each may cost a request
	values := slices.DeleteFunc(slices.Clone(newest), func(r Record) bool { return r.IsTombstone })
	v.AreLikeGlue = len(values) > 0 && !slices.ContainsFunc(values, func(r Record) bool { return !r.IsLikeGlue })
	encoded := slices.DeleteFunc(slices.Clone(values), func(r Record) bool { return r.ValueID == schema.ID{} })
	v.MostHaveIDs = 2*len(encoded) >= len(values)
	for _, r := range slices.Backward(encoded) {
		if len(v.IDs) < mostIDs && !slices.Contains(v.IDs, r.ValueID) {
			v.IDs = append(v.IDs, r.ValueID)
		}
	}
	return v
}

// checkPlain takes a few binary values for bad records, such as the one that is being repaired.
func checkPlain(newest []Record) error {
	binary, text := 0, 0
	for _, r := range newest {
		switch {
		case r.MayHaveValueID:
			return errors.New("the topic's newest values have schema IDs")
		case r.IsBinary:
			binary++
		case !r.IsTombstone:
			text++
		}
	}
	if binary > text {
		return errors.New("the topic's newest values are binary, and may need --decode")
	}
	return nil
}

func isBinary(value []byte) bool {
	const start = 256
	isControl := func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }
	return slices.ContainsFunc(value[:min(len(value), start)], isControl)
}
