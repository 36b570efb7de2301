package interop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// testCatOfTable selects from two partitions that end with aborted transactions and markers.
func testCatOfTable(t *testing.T, set *sourceSet) {
	const topic, keys, rounds = "stock", 50, 6
	c := newKafkaClient(t, set.server)
	c.createTopic(topic, 2, 1, map[string]string{"retention.ms": "-1"})
	client := c.connect(kgo.TransactionalID(topic), kgo.ProducerBatchMaxBytes(1000))
	// Each round writes all keys. Odd rounds are aborted, and round 4 deletes key 7.
	value := func(round, key int) string { return fmt.Sprintf(`{"round":%d,"key":%d}`, round, key) }
	for round := range rounds {
		var records []*kgo.Record
		for key := range keys {
			r := &kgo.Record{Topic: topic, Partition: int32(key % 2), Key: fmt.Append(nil, key), Timestamp: time.Unix(int64(1_750_000_000+round*100+key), 0)}
			if records = append(records, r); round != 4 || key != 7 {
				r.Value = []byte(value(round, key))
			}
		}
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(t.Context(), round%2 == 0); err != nil {
			t.Fatal(err)
		}
		c.waitForMarkers(topic)
	}
	lines := func(round int, keys ...int) (text string) {
		for _, key := range keys {
			text += value(round, key) + "\n"
		}
		return text
	}
	const uncommitted = "--isolation read_uncommitted "
	for _, name := range set.brokerSources(t, topic, keys*rounds/2) {
		mounted := slices.IndexFunc(set.sources, func(s *source) bool { return s.mount.point == name })
		for _, c := range [][2]string{
			{uncommitted + "--tail 3", lines(5, 47, 48, 49)},
			{uncommitted + "--latest --where .value.key==7", lines(5, 7)},
			{uncommitted + "-p 1 -o 26..28", lines(1, 1, 3)},
			{"--tail 3", lines(4, 47, 48, 49)},
			{"--tail 2 --where .value.round==0", lines(0, 48, 49)},
			{"--tail 1 --until 1750000400", lines(2, 49)},
			{"--latest --key ^[678]$", lines(4, 6, 8)},
			{"--latest --key ^7$ --until 1750000400", lines(2, 7)},
			{"--latest -c", fmt.Sprintln(keys - 1)},
			{"-p 0 -o -29", lines(4, 46, 48)},
		} {
			flags, want, name := c[0], c[1], name
			if mounted >= 0 && strings.HasPrefix(flags, uncommitted) { // the mount of a cluster allows only its own isolation
				name = set.sources[mounted].other.point
			}
			retry(t, func(ctx context.Context) error { // a disk or mirror may not have the last marker yet
				got, messages, err := tryCat(ctx, t, 0, append(strings.Fields(flags), name, topic)...)
				if err == nil && got+messages != want {
					return fmt.Errorf("cat %s %s: got %q and %q, want %q", flags, name, got, messages, want)
				}
				return err
			})
		}
	}
}
