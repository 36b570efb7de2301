package replay

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// sealedState is the content of journalFile. A wrong mark could lose records, so the state has a checksum.
type sealedState struct {
	Version int             `json:"version"`
	Sum     uint32          `json:"sum"`
	State   json.RawMessage `json:"state"`
}

func seal(content any) ([]byte, error) {
	text, err := json.Marshal(content)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, `{"version":%d,"sum":%d,"state":%s}`, JournalVersion, crc32.ChecksumIEEE(text), text), nil
}

// unseal reads a file that seal has made, and returns its version.
func unseal(path string, content any) (int, error) {
	var sealed sealedState
	file, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(file, &sealed)
	}
	switch {
	case err != nil:
		return 0, err
	case sealed.Version < 1 || sealed.Version > JournalVersion:
		return 0, fmt.Errorf("it has version %d, which this release of klogfs doesn't know", sealed.Version)
	case sealed.Sum != crc32.ChecksumIEEE(sealed.State):
		return 0, errors.New("its checksum is wrong")
	}
	return sealed.Version, json.Unmarshal(sealed.State, content)
}

func readState(dir, name string) (*state, error) {
	var s state
	version, err := unseal(filepath.Join(dir, name), &s)
	if version == 1 {
		s.upgrade()
	}
	return &s, err
}

// upgrade adds what version 1 didn't store. Its rows count the partitions in the order of their names.
func (s *state) upgrade() {
	for _, name := range slices.Sorted(maps.Keys(s.Topics)) {
		for _, p := range s.Topics[name].Partitions {
			p.Row = s.newRow()
			p.Origin = p.Start
		}
	}
}

// newRow returns the number for the rows of a new partition.
func (s *state) newRow() int {
	s.NextRow++
	return s.NextRow - 1
}

// state is what a journal remembers.
type state struct {
	ClusterID string `json:"clusterId"`
	// Command has the arguments that say what is restored.
	Command string `json:"command"`
	// Narrowed replaces Command in a round that leaves topics out.
	Narrowed string `json:"narrowed,omitempty"`
	// Backup, Since and Until are what the first run has made of them.
	Backup []string `json:"backup"`
	Since  *int64   `json:"since,omitempty"`
	Until  *int64   `json:"until,omitempty"`
	// AsOf is the time that has chosen the state of a bucket for this round, as an argument.
	AsOf string `json:"asOf,omitempty"`
	// StateNumber is that of the newest state of a bucket that any round has read.
	StateNumber int64 `json:"stateNumber,omitempty"`

	// Moved is set once a last catch-up has succeeded. From then on, the cluster may have records that nobody else has.
	Moved bool `json:"moved,omitempty"`
	// Round counts the catch-ups. The producer, the extents and the marks are those of this round.
	Round    int                    `json:"round,omitempty"`
	Producer *int64                 `json:"producerId,omitempty"`
	Topics   map[string]*topicState `json:"topics"`
	// Findings has the topics of each finding.
	Findings map[Finding][]string `json:"findings,omitempty"`
	// RowBytes is how much of rowsFile belongs to the marks.
	RowBytes int64 `json:"rowBytes"`
	// RowSum is the checksum of these bytes, and BlockSums has its value at the end of each block.
	RowSum    uint32   `json:"rowSum"`
	BlockSums []uint32 `json:"blockSums,omitempty"`
	// RoundRow is the position in rowsFile at which this round begins.
	RoundRow int64 `json:"roundRow,omitempty"`
	// NextRow is the next free value of partitionState.Row.
	NextRow int   `json:"nextRow"`
	Table   table `json:"table,omitzero"`
}

type topicState struct {
	Name    string `json:"name"`
	OldName string `json:"oldName"`
	OldID   string `json:"oldId"`
	Plan
	// Again is set if an earlier round has restored the topic.
	Again bool `json:"again,omitempty"`
	// Config has the backup's settings, without the changes that the cluster's topic lacks.
	Config topicConfig `json:"config"`
	// LeftOut is set if this round doesn't have the topic. Gone is set if no round will, because the backup has lost it.
	LeftOut bool `json:"leftOut,omitempty"`
	Gone    bool `json:"gone,omitempty"`
	// OldRetentions has those of the old topic in the 7 days up to the last round. Undated is set if records
	// without a timestamp were sent.
	OldRetentions []layout.Retention `json:"oldRetentions,omitempty"`
	Undated       bool               `json:"undated,omitempty"`
	// Largest is the size of the largest batch of all rounds.
	Largest int64 `json:"largest,omitempty"`
	// Others has the end offsets of the partitions that only the cluster had.
	Others map[int32]int64 `json:"others,omitempty"`
	// Begun, Verified and Taken store the phase. Only phase.go uses them.
	Begun    bool `json:"begun"`
	Verified bool `json:"verified"`
	Taken    bool `json:"taken,omitempty"`
	// configured is set once this run has given the topic its first settings.
	configured bool
	// ID is that of the cluster's topic, if it has one. It is set when the topic begins to be filled.
	ID string `json:"id"`
	// Committed is set for the groups that have got their offsets.
	Committed map[string]bool `json:"committed"`
	// FirstRow is the position in rowsFile before which rows are for a deleted topic with this name.
	FirstRow   int64             `json:"firstRow"`
	Partitions []*partitionState `json:"partitions"`
}

type partitionState struct {
	// Extent and Records are what the first run has found in the backup.
	Extent  logcopy.Extent `json:"extent"`
	Records int64          `json:"records"`
	// Start is where the cluster's log ended before this round, and Origin where it did before the first.
	Start  int64 `json:"start"`
	Origin int64 `json:"origin,omitempty"`
	Mark   mark  `json:"mark"`
	// OldOrigin is where the first round began in the backup, and FirstLogStart where the cluster's log then did. Both are 0 if
	// an earlier release has run that round.
	OldOrigin     int64 `json:"oldOrigin,omitempty"`
	FirstLogStart int64 `json:"firstLogStart,omitempty"`
	// Row identifies the partition in rowsFile.
	Row int `json:"row"`
	// Earlier counts the records of earlier rounds.
	Earlier int64 `json:"earlier,omitempty"`
	// Sequel is for the next round.
	Sequel *logcopy.Sequel `json:"sequel"`
	// Seen and SeenBefore are History.Seen of this round and the last one, in milliseconds since 1970.
	Seen       int64 `json:"seen"`
	SeenBefore int64 `json:"seenBefore,omitempty"`
	// LogStart is the offset before which the cluster's log is known to lack records, or has none of the restore.
	LogStart int64 `json:"logStart,omitempty"`
	// Shrunk is set if the backup has ever lost records during a round. Deleted is set if its log start offset has passed the
	// mark in this one.
	Shrunk  bool `json:"shrunk,omitempty"`
	Deleted bool `json:"deleted,omitempty"`
	// Deletions is about the records that the old cluster has deleted since they were sent.
	Deletions deletionState `json:"deletions,omitzero"`
	// Reordered has the offsets in the backup whose records have another order in the cluster.
	Reordered layout.OffsetRange     `json:"reordered,omitzero"`
	Groups    map[string]*groupState `json:"groups,omitempty"`
}

// groupState is what the restore has made of a group's offset in a partition.
type groupState struct {
	// Old and New are the last translation, regardless of foreign records.
	Old int64 `json:"old"`
	New int64 `json:"new"`
	// Ours has the offsets that the group may have in the cluster because of the restore or its script.
	Ours []int64 `json:"ours"`
	// ReadsEarlier is set if the group had no offset for the records before Origin, and so begins with them.
	ReadsEarlier bool `json:"skips,omitempty"`
}

// mark says how far a partition is known to be stored.
type mark struct {
	// Next is the offset in the backup from which on records are missing. Offset is the one in the cluster after the last batch.
	Next   int64 `json:"next"`
	Offset int64 `json:"offset"`
	// Epoch and Sequence are for the next batch.
	Epoch    int16 `json:"epoch"`
	Sequence int32 `json:"sequence"`
	digest
}

// digest has the number of records in some batches, and a checksum of their checksums.
type digest struct {
	Records int64  `json:"records"`
	Sum     uint32 `json:"sum"`
}

func (d *digest) add(h *batch.Header) {
	d.Records += int64(h.Count)
	d.Sum = crc32.Update(d.Sum, crc32.IEEETable, binary.BigEndian.AppendUint32(nil, h.CRC))
}

// pass moves the mark past a batch that has a base offset in the cluster, and ends before next in the backup.
func (m *mark) pass(h *batch.Header, base, next int64) {
	m.add(h)
	m.Next, m.Offset = next, base+int64(h.Count)
	m.Epoch = h.ProducerEpoch
	m.Sequence = cluster.NextSequence(h.BaseSequence, h.Count)
}
