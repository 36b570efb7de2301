package local

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
)

func comparePartition(log source.State, tp naming.TopicPartition) int {
	return cmp.Or(cmp.Compare(log.Topic, tp.Topic), cmp.Compare(log.Partition, tp.Partition))
}

// addMissing adds the missing partitions to sorted logs, and gives an error to those that are still being copied.
func addMissing(logs []source.State, holdings []logstore.Holding) []source.State {
	find := func(topic string, number int32) (int, bool) {
		return slices.BinarySearchFunc(logs, naming.TopicPartition{Topic: topic, Partition: number}, comparePartition)
	}
	var missing []source.State
	for _, h := range holdings {
		for _, number := range h.Copying {
			if i, isPresent := find(h.Topic, number); isPresent {
				logs[i].Err = cmp.Or(logs[i].Err, errCopying(h.Topic, number))
			}
		}
		for _, number := range h.Missing {
			if _, isIgnored := find(h.Topic, number); !isIgnored {
				err := &source.MissingError{Topic: h.Topic, Partitions: h.Missing}
				missing = append(missing, source.State{TopicPartition: naming.TopicPartition{Topic: h.Topic, Partition: number}, Err: err})
			}
		}
	}
	if missing != nil {
		logs = append(logs, missing...)
		slices.SortFunc(logs, func(a, b source.State) int { return comparePartition(a, b.TopicPartition) })
	}
	return logs
}

func errCopying(topic string, number int32) error {
	return fmt.Errorf("%s is being moved to this broker, which may lack most of its records: wait for that, or read another replica",
		naming.TopicPartition{Topic: topic, Partition: number})
}

func (s *Store) holding(ctx context.Context, topic string) (logstore.Holding, error) {
	all, err := s.Holdings(ctx, topic)
	if err != nil {
		return logstore.Holding{}, err
	}
	return all[0], nil
}

// checkWhole returns an error for the files of a mount that show a whole topic, if the store has only a part.
func checkWhole(h logstore.Holding) error {
	if len(h.Missing) > 0 {
		var views []string
		for _, p := range h.Present {
			views = append(views, p.Name()+"/values")
		}
		missing := &source.MissingError{Topic: h.Topic, Partitions: h.Missing}
		if views == nil {
			return missing
		}
		return fmt.Errorf("%w: %s, or read the views of the other partitions, such as %s", missing, source.MissingAdvice, usertext.Summary(views))
	}
	if len(h.Copying) > 0 {
		return errCopying(h.Topic, h.Copying[0])
	}
	return nil
}
