package registry_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// TestTopicChanges checks what new readers get after something has happened to the topic. Open ones keep their text. If the
// topic is deleted and created again, files that are opened a second later use its new schemas.
func TestTopicChanges(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*site)
		want   string
	}{
		"created again": {func(s *site) {
			must(s.t, s.DeleteTopic(registry.DefaultTopic))
			s.register(1, "c")
			s.register(2, "d")
		}, "cd"},
		"truncated": {func(s *site) {
			_, err := s.topic(registry.DefaultTopic).TruncateTo(1)
			must(s.t, err)
			s.register(2, "d")
		}, "ad"},
		"records deleted": {func(s *site) {
			s.register(9, "unread")
			_, err := s.topic(registry.DefaultTopic).DeleteRecords(3)
			must(s.t, err)
		}, "ab"},
		"compacted": {func(s *site) {
			p := s.topic(registry.DefaultTopic)
			s.add(registry.DefaultTopic, format.ProducerRecord{Key: registration(1, "").Key})
			teststore.Roll(s.t, p)
			_, err := s.CompactTopics(s.t.Context(), teststore.AllTopics)
			must(s.t, err)
			if _, err := p.Locate(0); err == nil {
				s.t.Fatal("the schema is still in the log")
			}
		}, "ab"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			teststore.NewTopic(t, s.Store, registry.DefaultTopic, teststore.Compacted("cleanup.policy", "compact,delete", "retention.ms", "-1"))
			s.register(1, "a")
			s.register(2, "b")
			s.add("t", withIDs(1, 3)...)
			old := s.view("t")
			before := readAll(t, old)
			c.change(s)
			s.register(3, "new")
			s.await("t", line(c.want[:1], "v")+line(c.want[1:], "v")+line("new", "v"))
			checkReader(t, openView(t, old), before)
		})
	}
}

// TestDamagedTopic checks that the schemas after a damaged batch or an invalid record are found. Those records are skipped
// with a warning.
func TestDamagedTopic(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, logstore.Options{})
	s.register(1, "a")
	s.register(2, "b")
	s.add(registry.DefaultTopic, format.ProducerRecord{Key: registration(3, "").Key, Value: []byte("{")})
	s.register(4, "d")
	s.add("t", withIDs(1, 4)...)
	teststore.Close(t, s.Store)
	fixture.EditFile(t, filepath.Join(dir, "_schemas-0", layout.SegmentFile(0, layout.SuffixLog)), fixture.Flip(100))

	s = open(t, dir, logstore.Options{ReadOnly: true})
	text := s.text("t")
	checkCount(t, text, "not found in the topic _schemas, which has records that can't be read", 2)
	checkCount(t, text, line("b", "v"), 1)
	checkCount(t, text, line("d", "v"), 1)
	s.log.CheckCounts(t, map[string]int{"schemas skipped": 1})
}

// bubbleRegistry returns a registry for a test with a fake clock. Its topic has the schemas that read returns.
func bubbleRegistry(t *testing.T, opts registry.Options, read func(context.Context) ([]format.ProducerRecord, error)) *registry.Registry {
	opts.Log, opts.Topic = slog.New(slog.DiscardHandler), registry.DefaultTopic
	r := registry.New(opts)
	r.ReadFrom(source.Schemas(sourceOf(t, read)))
	t.Cleanup(r.Close)
	return r
}

// checkFind checks that the text of a schema, or else the error, contains want.
func checkFind(t *testing.T, r *registry.Registry, id int32, topic, want string) {
	t.Helper()
	s, err := r.Find(schema.ID{Number: id}, naming.TopicPartition{Topic: topic})
	got := fmt.Sprint(err)
	if err == nil {
		got = s.Text
	}
	if !strings.Contains(got, want) {
		t.Errorf("schema %d: %s, want %s", id, got, want)
	}
}

// pass lets time pass on a fake clock.
func pass(d time.Duration) { <-time.After(d) }

// TestSlowTopic checks that only the first lookup waits for a topic that hangs, and that its answer doesn't last. In a mount,
// a read waits up to 10 s for the topic, and a minute for a registry for each new ID. Then the records have an error. The
// program can be terminated meanwhile; a group's file then commits nothing. klogfs cat waits for a cluster until --timeout. If
// finding a new schema takes more than 0.25 s, a file that is opened meanwhile still shows that it is missing.
func TestSlowTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		const patience = 10 * time.Second
		release := make(chan struct{})
		r := bubbleRegistry(t, registry.Options{Patience: patience}, func(context.Context) ([]format.ProducerRecord, error) {
			<-release
			return []format.ProducerRecord{registration(1, withField("a"))}, nil
		})
		current, begun := r.For(naming.TopicPartition{Topic: "t"}), time.Now()
		old := current()
		checkValue(t, old, 1, "takes long")
		checkValue(t, old, 2, "takes long")
		if current() != old || time.Since(begun) > patience+time.Second {
			t.Errorf("edition %d after %s", current().Edition(), time.Since(begun))
		}
		close(release)
		pass(time.Millisecond)
		checkValue(t, current(), 1, `{"a":"v"}`)
		checkValue(t, old, 1, "takes long")
	})
}

// TestFailingTopic checks that lookups don't wait for one timeout after the other, and that known schemas stay.
func TestFailingTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		const timeout = 5 * time.Second
		var down atomic.Bool
		var failures atomic.Int32
		records := []format.ProducerRecord{registration(1, "one")}
		r := bubbleRegistry(t, registry.Options{}, func(context.Context) ([]format.ProducerRecord, error) {
			if down.Load() {
				failures.Add(1)
				pass(timeout)
				return nil, errors.New("no leader")
			}
			return records, nil
		})
		checkFind(t, r, 1, "t", "one")
		records = append(records, registration(2, "two"))
		down.Store(true)
		for range 10 {
			pass(timeout / 20)
			checkFind(t, r, 2, "t", "can't read the topic _schemas: no leader")
			checkFind(t, r, 1, "t", "one")
		}
		_, err := r.Find(schema.ID{Number: 2}, naming.TopicPartition{Topic: "t"})
		if !errors.Is(err, format.ErrUnavailable) {
			t.Errorf("a search would take %q for a schema that doesn't exist", err)
		}
		if n := failures.Load(); n != 1 {
			t.Errorf("the topic was read %d times", n)
		}
		down.Store(false)
		pass(timeout)
		checkFind(t, r, 2, "t", "two")
	})
}

// TestChangedSchema checks that a partition that misses no schema also learns of a change, but doesn't ask at each look.
func TestChangedSchema(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var reads atomic.Int32
		records := []format.ProducerRecord{registration(1, withField("a"))}
		current := bubbleRegistry(t, registry.Options{}, func(context.Context) ([]format.ProducerRecord, error) {
			reads.Add(1)
			return records, nil
		}).For(naming.TopicPartition{Topic: "t"})
		if current(); reads.Load() != 0 {
			t.Error("the topic was read before a record needed it")
		}
		for range 100 {
			pass(time.Millisecond)
			checkValue(t, current(), 1, `{"a":"v"}`)
		}
		if n, edition := reads.Load(), current().Edition(); n > 2 || edition != 1 {
			t.Errorf("edition %d after %d reads", edition, n)
		}
		records = append(records, registration(1, withField("imported")))
		pass(2 * time.Second)
		checkValue(t, current(), 1, `{"imported":"v"}`)
	})
}

// TestFailureWithinTopic checks that reading continues where it has failed.
func TestFailureWithinTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var starts []int64
		topic := sourceOf(t, func(context.Context) ([]format.ProducerRecord, error) {
			return []format.ProducerRecord{registration(1, "found"), registration(2, "found")}, nil
		})
		topic.onRead = func(offset int64) error {
			if starts = append(starts, offset); len(starts) == 2 {
				pass(time.Millisecond) // the registry pauses as long
				return errors.New("no leader")
			}
			return nil
		}
		r := bubbleRegistry(t, registry.Options{}, nil)
		r.ReadFrom(source.Schemas(topic))
		checkFind(t, r, 2, "t", "can't read the topic _schemas: no leader")
		pass(time.Millisecond)
		checkFind(t, r, 2, "t", "found")
		if checkFind(t, r, 1, "t", "found"); !slices.Equal(starts, []int64{0, 1, 1}) {
			t.Errorf("read from the offsets %d", starts)
		}
	})
}

// TestFinders checks their order, that the topic comes last, and that only errors are asked again. A finder, such as
// --schema-registry, is asked once for each topic and ID, and again after a second if it had no schema.
func TestFinders(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var asked []string
		finder := func(name string, ids *[]int32) registry.Finder {
			return func(_ context.Context, id schema.ID, tp naming.TopicPartition) (*schema.Schema, error) {
				if asked = append(asked, name+id.String()+tp.Topic); !slices.Contains(*ids, id.Number) {
					return nil, errors.New("not at " + name)
				}
				return &schema.Schema{Text: "from " + name}, nil
			}
		}
		a, b := []int32{1}, []int32{1, 2}
		r := bubbleRegistry(t, registry.Options{Finders: []registry.Finder{finder("a", &a), finder("b", &b)}},
			func(context.Context) ([]format.ProducerRecord, error) {
				return []format.ProducerRecord{registration(2, "from the topic"), registration(3, "from the topic")}, nil
			})
		check := func(topic, wantAsked string, wants ...string) {
			t.Helper()
			for i, want := range wants {
				checkFind(t, r, int32(i+1), topic, want)
			}
			if got := strings.Join(asked, " "); got != wantAsked {
				t.Errorf("asked %q, want %q", got, wantAsked)
			}
			asked = nil
		}
		check("t", "a1t a2t b2t a3t b3t a4t b4t", "from a", "from b", "from the topic", "not at a")
		b = append(b, 4)
		check("t", "", "from a", "from b", "from the topic", "not at a")
		check("u", "a1u", "from a")
		pass(time.Second)
		check("t", "a3t b3t a4t b4t", "from a", "from b", "from the topic", "from b")
	})
}
