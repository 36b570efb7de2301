package metalog

import (
	"encoding/binary"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
)

// Bootstrap returns the content of layout.BootstrapFile. The first controller of a new cluster appends its records to
// the empty metadata log (org.apache.kafka.metadata.bootstrap.BootstrapMetadata). now is in milliseconds since 1970.
func Bootstrap(records []coordinator.MetadataRecord, now int64) ([]byte, error) {
	const perBatch = 200 // Kafka reads up to 8 MiB, and most records have less than 100 bytes
	s := newSnapshot(now)
	for records := range slices.Chunk(records, perBatch) {
		values := make([][]byte, len(records))
		for i, r := range records {
			value, err := coordinator.EncodeMetadata(r)
			if err != nil {
				return nil, err
			}
			values[i] = value
		}
		s.add(nil, values...)
	}
	return s.finish()
}

// FirstSnapshotFile is the name of the snapshot that a metadata log can begin with.
const FirstSnapshotFile = "00000000000000000000-0000000000" + layout.SuffixSnapshot

// Standalone returns the content of FirstSnapshotFile for a controller that is the only voter of its quorum, as
// kafka-storage.sh format --standalone writes it. The controller replaces the address in it with its own.
func Standalone(nodeID int32, directoryID string, now int64) ([]byte, error) {
	const listener, host, port = "CONTROLLER", "localhost", 9093
	be, directory := binary.BigEndian, layout.ParseUUID(directoryID)
	// Each message begins with its version, 0, and each struct ends with the number of its tagged fields, 0. The
	// lengths of arrays and strings are one too high.
	voters := append(be.AppendUint32([]byte{0, 0, 2}, uint32(nodeID)), directory[:]...)
	voters = append(append(voters, 2, byte(len(listener)+1)), listener...)
	voters = append(append(voters, byte(len(host)+1)), host...)
	voters = append(be.AppendUint16(voters, port), 0)
	voters = append(voters, 0, 0, 0, 1, 0, 0, 0) // it supports kraft.version 0 to 1

	s := newSnapshot(now)
	s.add(batch.ControlKRaftVersion.Key(), []byte{0, 0, 0, 1, 0})
	s.add(batch.ControlKRaftVoters.Key(), voters)
	return s.finish()
}

// snapshot encodes the batches of a snapshot (org.apache.kafka.snapshot.RecordsSnapshotWriter).
type snapshot struct {
	file      []byte
	next, now int64
	err       error
}

func newSnapshot(now int64) *snapshot {
	s := &snapshot{now: now}
	s.add(batch.ControlSnapshotHeader.Key(), append(binary.BigEndian.AppendUint64([]byte{0, 0}, uint64(now)), 0))
	return s
}

// add adds a batch. Only control records have a key.
func (s *snapshot) add(key []byte, values ...[]byte) {
	if s.err != nil {
		return
	}
	var b batch.Builder
	b.Begin(s.file, batch.BuilderOptions{Control: key != nil})
	for _, value := range values {
		b.Append(s.now, key, value, nil)
	}
	start := len(s.file)
	if s.file, s.err = b.Finish(); s.err == nil {
		batch.SetBaseOffset(s.file[start:], s.next)
		batch.SetPartitionLeaderEpoch(s.file[start:], 0)
		s.next += int64(len(values))
	}
}

func (s *snapshot) finish() ([]byte, error) {
	s.add(batch.ControlSnapshotFooter.Key(), []byte{0, 0, 0})
	return s.file, s.err
}
