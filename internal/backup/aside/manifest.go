package aside

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// Version is the version of layout.DeletedRecordsFile that this code reads and writes.
const Version = 1

// manifest is the content of layout.DeletedRecordsFile.
type manifest struct {
	Version int    `json:"version"`
	Topic   string `json:"topic"`
	TopicID string `json:"topicId"`
	// Compacted is set if the topic was compacted at some time, so that old records would replace newer ones.
	Compacted bool `json:"compacted,omitempty"`
	// Partitions has an element for each partition of the topic.
	Partitions []logState `json:"partitions"`
}

// logState describes the log of a partition. The zero value is an empty one.
//
// The log has whole batches of the mirror up to the offset Whole. The tail may follow. It has the deleted
// part of the batch in which the deletion ended, and the markers of the transactions that were open there. The next
// deletion replaces it.
type logState struct {
	// Spans has what was deleted, in order.
	Spans []Span `json:"spans,omitempty"`
	// Whole is the offset at which the tail begins, and End the end of the log.
	Whole int64 `json:"whole,omitempty"`
	End   int64 `json:"end,omitempty"`
	// Growing is the base offset of the last segment, and Size its size without the tail. If Size is 0, the next segment
	// begins at Whole.
	Growing int64 `json:"growing,omitempty"`
	Size    int64 `json:"size,omitempty"`
	// Sum is the checksum of the batch with the last offset that was deleted.
	Sum uint32 `json:"sum,omitempty"`
	// Gaps is set if offsets may be missing between its segments, as after compaction.
	Gaps bool `json:"gaps,omitempty"`
	// Waiting has the producers of the transactions whose markers the mirror didn't have below the offset Searched.
	Waiting  []int64 `json:"waiting,omitempty"`
	Searched int64   `json:"searched,omitempty"`
	// Closed is set if the mirror has missed offsets that may have such a marker. Then nothing can be added, because a
	// later marker of the same producer would end the wrong transaction.
	Closed bool `json:"closed,omitempty"`
}

// Span is offsets of a partition that were set aside at about the same time, and expire together.
type Span struct {
	layout.OffsetRange
	// Offsets is their number. It leaves out those in between that retention has deleted.
	Offsets int64 `json:"offsets"`
	// Segment is the base offset of their first segment.
	Segment int64 `json:"segment"`
	// First and Last are the times of their first and their last deletion.
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
}

// to returns the offset at which the last deletion ended, or 0.
func (s *logState) to() int64 {
	if len(s.Spans) == 0 {
		return 0
	}
	return s.Spans[len(s.Spans)-1].To
}

// lastBase returns the base offset of the segment that gets the next batches.
func (s *logState) lastBase() int64 {
	if s.Size == 0 {
		return s.Whole
	}
	return s.Growing
}

// spanLength returns for how long deletions join the same span. So a partition has few spans however often it is purged, and
// no record stays much longer than it should.
func spanLength(keeps time.Duration) time.Duration { return keeps / 10 }

func manifestPath(dir string) string { return filepath.Join(dir, layout.DeletedRecordsFile) }

func (m *manifest) write(d disk.FS, path string) error {
	file, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return layout.ReplaceFile(d, path, append(file, '\n'))
}

func readManifest(d disk.FS, path string) (m manifest, err error) {
	file, err := layout.ReadFile(d, path)
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(file, &m); err != nil {
		return m, fmt.Errorf("parse %s: %w", path, err)
	}
	if m.Version != Version {
		return m, fmt.Errorf("%s has version %d, this klogfs knows %d", path, m.Version, Version)
	}
	if err := layout.ValidateTopic(m.Topic); err != nil {
		return m, fmt.Errorf("parse %s: %w", path, err)
	}
	return m, nil
}
