package admission

import (
	"context"
	"fmt"
	"slices"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/source"
	"klogfs/logstore/format"
)

// CheckAges implements format.Router. Retention stops at the first segment with a newer record, so an old record is safe
// behind such a record.
func (r *Router) CheckAges(expiry int64, ages []format.Age) (refused int, _ error) {
	if r.w.Force {
		return 0, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var atRisk, partitions []int
	for i, age := range ages {
		retained, ok := r.retained[age.Partition]
		if age.Expired >= 0 && (!ok || retained < expiry) {
			atRisk = append(atRisk, i)
			partitions = append(partitions, r.numberOf(age.Partition))
		}
	}
	areSafe, err := r.haveRecordsSince(partitions, expiry)
	if err != nil {
		return 0, err
	}
	i := slices.Index(areSafe, false)
	if i >= 0 && r.w.Config().AwaitsRetention {
		return 0, r.doubtAge(errNoRetention)
	}
	if i >= 0 {
		return atRisk[i], r.refuseExpired(ages[atRisk[i]].Expired, partitions[i])
	}
	if r.retained == nil {
		r.retained = map[int]int64{}
	}
	for _, age := range ages {
		r.retained[age.Partition] = max(r.retained[age.Partition], age.Retained)
	}
	return 0, nil
}

// numberOf returns the number of one of the writer's partitions.
func (r *Router) numberOf(index int) int {
	if r.w.Partition != nil {
		return int(*r.w.Partition)
	}
	return index
}

func (r *Router) haveRecordsSince(partitions []int, since int64) (have []bool, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	err = r.w.Await(func(ctx context.Context) (err error) {
		have, err = r.topics.Records.HaveRecordsSince(ctx, r.w.Topic, partitions, since)
		return err
	})
	if err != nil {
		return nil, r.doubtAge(err)
	}
	return have, nil
}

var errNoRetention = fmt.Errorf("the request for its retention has %w", source.ErrTimeout)

func (r *Router) doubtAge(cause error) error {
	return fmt.Errorf("%w; retention may delete a record at once that is this old; to store it anyway, %s", unchecked(cause), r.topics.Advice.Force)
}

func (r *Router) refuseExpired(ms int64, partition int) error {
	remedy := "raise the topic's retention.ms, leave out the timestamps"
	if unit := timestamp.Mistake(ms); unit != "" {
		remedy = "if the timestamp is " + unit + ", write milliseconds since 1970; else " + remedy
	}
	return refuse("retention would delete the record at once: its timestamp %d is %s, and %s-%d has no record within the retention "+
		"that would keep it; %s, or %s", ms, timestamp.Date(ms), r.w.Topic, partition, remedy, r.topics.Advice.Force)
}

// checkUnit refuses what date +%s prints. A copy keeps the timestamps of its source, whatever they are.
func (r *Router) checkUnit(ms int64, from format.Origin) error {
	if !looksLikeSeconds(ms) || from.Partition != nil {
		return nil
	}
	return refuse("the timestamp %d looks like seconds, and would be %s; write milliseconds since 1970, or %s",
		ms, timestamp.Date(ms), r.topics.Advice.Force)
}

// looksLikeSeconds reports whether a number, taken as seconds, is in the years 2001 to 2286.
func looksLikeSeconds(ms int64) bool { return 1e9 <= ms && ms < 1e10 }
