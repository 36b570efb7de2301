package replay

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/restore/logcopy"
)

// sealedState is the content of journalFile. A wrong mark could lose records, so the state has a checksum.
type sealedState struct {
	Version int             `json:"version"`
	Sum     uint32          `json:"sum"`
	State   json.RawMessage `json:"state"`
}

func (s *state) encode() ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, `{"version":%d,"sum":%d,"state":%s}`, JournalVersion, crc32.ChecksumIEEE(text), text), nil
}

func readState(dir string) (*state, error) {
	var sealed sealedState
	file, err := os.ReadFile(filepath.Join(dir, journalFile))
	if err == nil {
		err = json.Unmarshal(file, &sealed)
	}
	switch {
	case err != nil:
		return nil, err
	case sealed.Version != JournalVersion:
		return nil, fmt.Errorf("it has version %d, which this release of klogfs doesn't know", sealed.Version)
	case sealed.Sum != crc32.ChecksumIEEE(sealed.State):
		return nil, errors.New("its checksum is wrong")
	}
	var s state
	return &s, json.Unmarshal(sealed.State, &s)
}

// state is what a journal remembers.
type state struct {
	ClusterID string `json:"clusterId"`
	// Command has the arguments that say what is restored.
	Command string `json:"command"`
	// Backup, Since and Until are what the first run has made of them.
	Backup []string `json:"backup"`
	Since  *int64   `json:"since,omitempty"`
	Until  *int64   `json:"until,omitempty"`

	Producer *int64                 `json:"producerId,omitempty"`
	Topics   map[string]*topicState `json:"topics"`
	// RowBytes is how much of rowsFile belongs to the marks.
	RowBytes int64 `json:"rowBytes"`
	// RowSum is the checksum of these bytes.
	RowSum uint32 `json:"rowSum"`
}

type topicState struct {
	Name    string `json:"name"`
	OldName string `json:"oldName"`
	OldID   string `json:"oldId"`
	Plan
	// Begun is set once records may have been sent. ID is then that of the cluster's topic, if it has one.
	Begun bool   `json:"begun"`
	ID    string `json:"id"`
	// Verified is set once the records were read back. From then on, compaction may remove some.
	Verified bool `json:"verified"`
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
	// Start is where the cluster's log ended before the restore.
	Start int64 `json:"start"`
	Mark  mark  `json:"mark"`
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
