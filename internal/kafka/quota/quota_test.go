package quota

import (
	"slices"
	"testing"
)

// TestChanges: a quota changes when it begins or ends at a broker, also by vanishing with a restart, but not with the time waited.
func TestChanges(t *testing.T) {
	at := func(broker string, applies bool, waited float64) Status {
		return Status{Name: "producer_byte_rate", Broker: broker, Applies: applies, WaitedSeconds: waited}
	}
	earlier := List{at("lasts", true, 1), at("ends", true, 1), at("vanishes", true, 1), at("returns", false, 1)}
	now := List{at("lasts", true, 2), at("ends", false, 1), at("returns", true, 2), at("begins", true, 1), at("brief", false, 0.01)}
	want := List{at("returns", true, 2), at("begins", true, 1), at("ends", false, 1), at("vanishes", false, 1)}
	got := now.ChangesSince(earlier)
	if !slices.Equal(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}
