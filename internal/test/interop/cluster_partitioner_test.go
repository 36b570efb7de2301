package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// checksPartitioner gives a topic keys in the wrong partition. A user who may read it gets a warning for a tombstone. One
// who may only write gets none.
func (s *secureBroker) checksPartitioner(t *testing.T) {
	const topic = "misplaced"
	c := newKafkaClient(t, s.Addr())
	c.createTopic(topic, 3, 1, nil)
	var records []*kgo.Record
	for n := range 20 {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, n), Value: []byte("v")})
	}
	c.produce(records, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.grant(t, secureACL("application", kadm.OpRead, topic), secureACL("application", kadm.OpWrite, topic), secureACL("only-writes", kadm.OpWrite, topic))
	const tombstone = "1\t\\N"
	file := filepath.Join(t.TempDir(), "tombstone")
	fixture.WriteFile(t, file, []byte(tombstone))

	for user, mayRead := range map[string]bool{"application": true, "only-writes": false} {
		m := s.newMount(t, "SASL_PLAINTEXT", securePlain(user))
		direct := []string{"--command-config", s.configFile(t, securePlain(user)), "kafka://" + s.addrs["SASL_PLAINTEXT"]}
		for _, source := range [][]string{direct, {m.point}} {
			_, messages := runProgram(t, 0, klogfsBinary(t), slices.Concat([]string{"produce", "--format", "tsv"}, source, []string{topic, file})...)
			if !mayRead {
				checkEqual(t, "messages", []byte(messages), nil)
			} else {
				secureCheckLine(t, messages, "a tombstone may miss its key", "no known partitioner fits")
			}
		}
		m.mustEcho("topics/"+topic+"/write.tsv", tombstone)
	}
	if got, err := c.sumOfEnds(topic); err != nil || got != int64(len(records))+6 {
		t.Errorf("the topic has %d records, want 6 tombstones more than %d: %v", got, len(records), err)
	}
}
