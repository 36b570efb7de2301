package registry

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

// changing is a finder whose reply a test changes.
type changing struct {
	value, key string
	err        error
	calls      int
}

func (c *changing) find(context.Context, schema.ID, naming.TopicPartition) (*schema.Schema, error) {
	c.calls++
	return &schema.Schema{Text: c.value, Key: &schema.Schema{Text: c.key}}, c.err
}

// Values keep the schema that they have used. Keys ask again when they first need the ID, unless the finder fails.
func TestKeysAskForThemselves(t *testing.T) {
	for want, err := range map[string]error{"new key": nil, "key": schema.Unavailable(errors.New("down"))} {
		fixture.Synctest(t, func(t *testing.T) {
			finder := &changing{value: "value", key: "key"}
			a := newAsked([]Finder{finder.find})
			check := func(keys bool, want string) {
				t.Helper()
				if s, err := a.find(t.Context(), schema.ID{Number: 1}, naming.TopicPartition{Topic: "t"}, keys); err != nil || s.Text != want {
					t.Errorf("got %v and %v, want %s", s, err, want)
				}
			}
			check(false, "value")
			*finder = changing{value: "new value", key: "new key", err: err}
			for range 3 {
				time.Sleep(maxAge)
				check(true, want)
				check(false, "value")
			}
			if finder.calls != 1 {
				t.Errorf("got %d more calls, want 1", finder.calls)
			}
		})
	}
}

// A version is only written where readers get it for its ID. An outdated reply is no reason to refuse it.
func TestLatestChecksReaders(t *testing.T) {
	finder := &changing{value: "old", key: "key"}
	r := New(Options{
		Log: slog.New(slog.DiscardHandler), Finders: []Finder{finder.find},
		Latest: func(context.Context, string, naming.TopicPartition) (schema.Lookup, error) {
			return schema.Lookup{ID: 1, Text: "new"}, nil
		},
	})
	defer r.Close()
	tp := naming.TopicPartition{Topic: "t"}
	if _, err := r.Latest("t-value", tp); err == nil || !strings.Contains(err.Error(), "another subject has its ID 1 too") {
		t.Errorf("got %v", err)
	}
	finder.value = "new"
	if found, err := r.Latest("t-value", tp); err != nil || found.ID != 1 {
		t.Errorf("got %+v, %v", found, err)
	}
	if found, err := r.Latest("shared", tp); err != nil || !found.NotForKeys || found.NotForValues {
		t.Errorf("got %+v, %v, want it only for values", found, err)
	}
}
