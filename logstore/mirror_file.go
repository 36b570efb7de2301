package logstore

import (
	"encoding/json"
	"fmt"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// mirrorFile is the whole content of layout.MirrorFile.
type mirrorFile struct {
	layout.Mirror
	// LastMissed has when offsets were last added to Missed, by topic ID. Release 0.1.0 has recorded no times.
	LastMissed map[string]time.Time `json:"lastMissed,omitempty"`
	// PendingKeep is unknown to earlier releases, which go on with the longer Keep.
	PendingKeep *pendingKeep `json:"pendingKeep,omitempty"`
}

func parseMirrorFile(file []byte) (f mirrorFile, err error) {
	f.Mirror, err = layout.ParseMirror(file)
	if err != nil {
		return f, err
	}
	if err := json.Unmarshal(file, &f); err != nil {
		return f, fmt.Errorf("parse %s: %w", layout.MirrorFile, err)
	}
	return f, nil
}

// timesAfter returns LastMissed after some more offsets were missed. ids has those of all topics. The caller must hold mu.
func (m *Mirror) timesAfter(missed map[naming.TopicPartition]layout.OffsetRange, ids map[string]string) map[string]time.Time {
	times := map[string]time.Time{}
	for _, id := range ids { // forgets deleted topics
		if at, ok := m.meta.LastMissed[id]; ok {
			times[id] = at
		}
	}
	now := time.Now().UTC().Truncate(time.Millisecond)
	for tp := range missed {
		times[ids[tp.Topic]] = now
	}
	return times
}
