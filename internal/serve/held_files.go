package serve

import (
	"errors"

	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// A response begins with its size. So if a cleaner or retention takes a segment away before it is sent, all that the server
// can do is close the connection, and some clients give up then. Responses therefore keep their segments open.

// mostHeld limits the open segments of all responses. Further ones are opened when their turn comes.
const mostHeld = 512

// heldFiles are the open segments of one response.
type heldFiles struct {
	turns    turns
	releases []func()
}

// hold opens the segments of some answers. An answer whose segment is gone loses its batches, and the client asks again.
func (h *heldFiles) hold(all []fetched) {
	for i := range all {
		f := &all[i]
		if f.File.Size == 0 || !h.turns.try() {
			continue
		}
		held, release, err := f.File.Segment.Hold()
		if err == nil {
			f.File.Segment = held
			h.releases = append(h.releases, release)
			continue
		}
		h.turns.end()
		if errors.Is(err, layout.ErrDeleted) { // sending reports other errors
			f.Fetched = source.Fetched{LogState: f.LogState, Stable: f.Stable, Next: f.from}
		}
	}
}

func (h *heldFiles) release() {
	for _, release := range h.releases {
		release()
		h.turns.end()
	}
	h.releases = nil
}
