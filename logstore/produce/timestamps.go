package produce

import (
	"errors"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/internal/base/timestamp"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// age finds the new records of a partition that retention would delete at once.
type age struct {
	// expiry is the time before which retention deletes records.
	expiry int64
	// expired and retained are as in format.Age. expiredEnd is the position after the expired record in the input.
	expired, retained int64
	expiredEnd        int
}

func newAge(c *config.Topic, now int64) age {
	a := age{expired: -1, retained: -1}
	if c.Delete && c.RetentionMs >= 0 && c.TimestampType == batch.CreateTime {
		a.expiry = config.SubMs(now, c.RetentionMs)
	}
	return a
}

// add notes the timestamp of the next record, which is negative if it has none.
func (a *age) add(ms int64, end int) {
	switch {
	case a.retained >= 0 || ms < 0:
	case ms >= a.expiry:
		a.retained = ms
	case a.expired < 0:
		a.expired = ms
		a.expiredEnd = end
	}
}

func (a *age) of(partition int) format.Age {
	return format.Age{Partition: partition, Expired: a.expired, Retained: a.retained}
}

// checkAges lets the router refuse the first line that is too old. Only JSONL has timestamps.
func (e *encodedLines) checkAges() error {
	if e.syntax.Router == nil || e.syntax.Format != format.JSONL {
		return nil
	}
	var ages []format.Age
	for partition, enc := range e.encoders {
		if enc != nil {
			ages = append(ages, enc.age.of(partition))
		}
	}
	endOf := func(a format.Age) int { return e.encoders[a.Partition].age.expiredEnd }
	slices.SortFunc(ages, func(a, b format.Age) int { return endOf(a) - endOf(b) })
	refused, err := e.syntax.Router.CheckAges(newAge(e.to.Config, e.to.Now).expiry, ages)
	if err != nil {
		return routerError(endOf(ages[refused]), err)
	}
	return nil
}

// checkAge lets the router refuse a batch that is too old.
func (w *BatchWriter) checkAge(h *batch.Header) error {
	if w.router == nil {
		return nil
	}
	to := w.to.Encoding()
	a := newAge(to.Config, to.Now)
	a.add(h.MaxTimestamp, 0)
	_, err := w.router.CheckAges(a.expiry, []format.Age{a.of(0)})
	return err
}

// explainTimestamp adds the likely cause to the error for a record that the topic refuses.
func explainTimestamp(err error, ms int64) error {
	if unit := timestamp.Mistake(ms); unit != "" && errors.Is(err, config.ErrInvalidRecord) {
		return fmt.Errorf("%w; the timestamp looks like %s: write milliseconds since 1970", err, unit)
	}
	return err
}
