package produce

import (
	"errors"
	"fmt"
	"math"

	"klogfs/batch"
	"klogfs/internal/base/timestamp"
	"klogfs/logstore/config"
)

// expiry returns the time before which the timestamp of a new record lets retention delete it.
func expiry(c *config.Topic, now int64) int64 {
	if !c.Delete || c.RetentionMs < 0 {
		return math.MinInt64
	}
	return config.SubMs(now, c.RetentionMs)
}

// noteTimestamp keeps the first timestamp that is probably a mistake. It can't be refused: a copy of records.jsonl must
// have the timestamps of its source, whatever they are.
func (e *encodedLines) noteTimestamp(ms int64, end int) {
	if e.warnings[oddTimestamp].End > 0 || ms < 0 || e.to.Config.TimestampType != batch.CreateTime {
		return
	}
	if expired := ms < expiry(e.to.Config, e.to.Now); expired || timestamp.Mistake(ms) != "" {
		message, detail := describeTimestamp(ms, expired)
		e.warnings[oddTimestamp] = Warning{End: end, Message: message, Detail: detail}
	}
}

// describeTimestamp returns the arguments of Host.Warn. expired is set if the record is older than retention.ms.
func describeTimestamp(ms int64, expired bool) (message, detail string) {
	detail = fmt.Sprintf("%d is %s", ms, timestamp.Date(ms))
	if expired {
		detail += ", so retention may delete the record at once"
	}
	if unit := timestamp.Mistake(ms); unit != "" {
		return "the timestamp looks like " + unit + ", but is stored as milliseconds", detail + "; write milliseconds since 1970"
	}
	return "the timestamp is older than retention.ms", detail + "; raise retention.ms in the topic's config, or leave the timestamp out"
}

// explainTimestamp adds the likely cause to the error for a record that the topic refuses.
func explainTimestamp(err error, ms int64) error {
	if unit := timestamp.Mistake(ms); unit != "" && errors.Is(err, config.ErrInvalidRecord) {
		return fmt.Errorf("%w; the timestamp looks like %s: write milliseconds since 1970", err, unit)
	}
	return err
}
