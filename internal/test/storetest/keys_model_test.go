package storetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// TestKeysAgainstModel compares the keys of a topic with a map of the newest values, while segments
// roll, records are deleted, and the store is opened again. The index of keys is in memory or in
// files.
func TestKeysAgainstModel(t *testing.T) {
	t.Parallel()
	for _, memory := range []int64{0, 1} {
		dir, random := t.TempDir(), rand.New(rand.NewPCG(3+fixture.Seed(), uint64(memory)))
		s := openStore(t, dir, logstore.Options{KeyMemory: memory})
		if err := s.CreateTopic("t", 3, map[string]string{"cleanup.policy": "compact,delete", "segment.bytes": "20000"}); err != nil {
			t.Fatal(err)
		}
		want := map[string]string{}
		for round := range fixture.Size(3, 6) {
			log := teststore.TopicLog(t, s, "t")
			for i := range 3000 {
				key := fmt.Sprint(random.IntN(900))
				if random.IntN(4) > 0 {
					want[key] = fmt.Sprint(round, i)
					w := produce.NewValueWriter(log, []byte(key))
					w.Begin([]byte(want[key]))
					if err := w.Flush(); err != nil {
						t.Fatal(err)
					}
					continue
				}
				_, exists := want[key]
				delete(want, key)
				if err := log.DeleteKey([]byte(key)); (err == nil) != exists || err != nil && !errors.Is(err, layout.ErrNoRecord) {
					t.Fatalf("delete %s: %v, the key existed: %t", key, err, exists)
				}
			}
			if diff := cmp.Diff(want, teststore.ListKeys(t, log)); diff != "" {
				t.Fatal(diff)
			}
			for _, p := range log.Partitions() {
				if _, err := p.Compact(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(want, teststore.ListKeys(t, log)); diff != "" {
				t.Fatalf("after compaction: %s", diff)
			}
			if round == 3 {
				teststore.Close(t, s)
				s = openStore(t, dir, logstore.Options{KeyMemory: memory})
			}
		}
		if log := teststore.TopicLog(t, s, "t"); log.AwaitKeys(context.Background()) != nil || !log.KeysStatus().Ready || log.KeysStatus().Keys != int64(len(want)) {
			t.Errorf("%+v, want %d keys", log.KeysStatus(), len(want))
		}
	}
}
