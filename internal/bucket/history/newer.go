package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/logstore/layout"
)

// NewerObjects returns a warning if objects suggest that the backup had states after its newest one, or else "". It usually
// takes one request.
func NewerObjects(ctx context.Context, store objects.Store, newest *format.State) (string, error) {
	highest := newest.Number + mostAhead
	causes := "it is a copy that was made while the mirror ran, or its newest states were deleted"
	if endsRun(newest) {
		highest = newest.Number
		causes += ", or a later run hasn't committed"
	}
	key, err := store.KeyAfter(ctx, format.DataPrefix, format.DataKeyStart(highest+1))
	number, isData := format.ParseDataKey(key)
	if err != nil || !isData || number <= highest {
		return "", err
	}
	current, err := NewestNumber(ctx, store)
	if err != nil || current > newest.Number { // a mirror has committed meanwhile
		return "", err
	}
	return fmt.Sprintf("%s has objects that are newer than its newest state of %s, and can't be used: %s",
		store.Name(), show(newest.Time), causes), nil
}

// endsRun reports whether a mirror took a state as it stopped. That run has uploaded nothing for a later state.
func endsRun(state *format.State) bool {
	file := state.Files[layout.MirrorStatusFile]
	if file == nil || state.Unfinished {
		return false
	}
	var status struct{ Running bool }
	return json.Unmarshal(file.Tail, &status) == nil && !status.Running
}

// CheckNotDeleted returns format.ErrDamaged if the bucket's versions show that states after the newest one were deleted.
func CheckNotDeleted(ctx context.Context, store objects.Store, newest *format.State) error {
	next, err := first(states(store.Versions(ctx, format.StateKey(newest.Number+1))))
	if errors.Is(err, objects.ErrDenied) { // a restore needs no versions
		return nil
	}
	if err != nil || !next.hidden {
		return err
	}
	current, err := NewestNumber(ctx, store)
	if err != nil || current > newest.Number { // with a short history, a mirror has deleted it meanwhile
		return err
	}
	return fmt.Errorf("%s: %w: its states after %s were deleted, but --as-of still opens them, at the times that klogfs history lists",
		store.Name(), format.ErrDamaged, show(newest.Time))
}
