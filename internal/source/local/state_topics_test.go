package local

import (
	"errors"
	"syscall"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

func TestStateTopicsKeepTheirPartitions(t *testing.T) {
	for _, topic := range []string{naming.GroupsTopic, "__transaction_state"} {
		s := New(teststore.Open(t, t.TempDir(), logstore.Options{}))
		first := naming.TopicPartition{Topic: topic}
		if err := s.AddPartition(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		s.Endpoint = struct{ source.Endpoint }{}
		refused := map[string]error{"delete a partition": s.DeletePartition(t.Context(), first)}
		if topic == naming.GroupsTopic { // transactions are found in any partition
			refused["add a partition"] = s.AddPartition(t.Context(), naming.TopicPartition{Topic: topic, Partition: 1})
			refused["grow"] = s.GrowTopic(t.Context(), topic, 3)
		}
		for change, err := range refused {
			if !errors.Is(err, config.ErrInvalidConfig) {
				t.Errorf("%s, %s: %v", topic, change, err)
			}
		}
		if err := s.DeleteTopic(t.Context(), topic); !errors.Is(err, syscall.EBUSY) {
			t.Errorf("%s, with clients: %v", topic, err)
		}
		if got, err := s.Store.Topic(topic); err != nil || len(got.Partitions) != 1 {
			t.Errorf("got %+v and %v, want one partition", got, err)
		}
		s.Endpoint = nil
		if err := s.DeleteTopic(t.Context(), topic); err != nil {
			t.Errorf("without clients: %v", err)
		}
	}
}
