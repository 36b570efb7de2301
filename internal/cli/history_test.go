package cli

import (
	"slices"
	"testing"
	"time"
)

// A deleted topic is noticed at a whole second, which may be before the purges that it followed.
func TestEventsWithinASecond(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	events := []asideEvent{
		{Topic: "expired", Noticed: at(25_500)},
		{Topic: "deleted", Noticed: at(26_000), AsOf: at(26_789)},
		{Topic: "purged", Noticed: at(26_050), AsOf: at(25_867)},
		{Topic: "purged again", Noticed: at(26_600), AsOf: at(26_438)},
		{Topic: "damaged", Noticed: at(27_000)},
	}
	slices.SortStableFunc(events, compareEvents)
	var got []string
	for _, e := range events {
		got = append(got, e.Topic)
	}
	if want := []string{"expired", "purged", "purged again", "deleted", "damaged"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
