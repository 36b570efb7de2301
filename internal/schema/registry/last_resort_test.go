package registry

import (
	"errors"
	"log/slog"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
)

// The last resort is for finders that can't answer, not for an ID that they lack.
func TestLastResort(t *testing.T) {
	for cause, isUsed := range map[error]bool{schema.Unavailable(errors.New("down")): true, schema.ErrNotFound: false} {
		finder := &changing{err: cause}
		r := New(Options{
			Log: slog.New(slog.DiscardHandler), Finders: []Finder{finder.find},
			LastResort: func(schema.ID, string) *schema.Schema { return &schema.Schema{Text: "old"} },
		})
		found, err := r.Find(schema.ID{Number: 1}, naming.TopicPartition{Topic: "t"})
		if (err == nil) != isUsed {
			t.Errorf("%v: got %v and %v", cause, found, err)
		}
		r.Close()
	}
}
