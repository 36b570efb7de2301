package mirror

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/coordinator"
)

// commitStash keeps commits in an unlinked file, because the history of a topic may be too long for the memory.
type commitStash struct {
	file *os.File
	size int64
}

// stashedCommit precedes the key and the value of a record in the file.
type stashedCommit struct {
	Timestamp                  int64
	Number, KeySize, ValueSize int32
}

func newCommitStash(dir string) (*commitStash, error) {
	file, err := system.CreateUnlinked(dir, "klogfs-commits-")
	if err != nil {
		return nil, err
	}
	return &commitStash{file: file}, nil
}

// close drops the commits, so an error loses nothing.
func (s *commitStash) close() { _ = s.file.Close() }

// add is a commitSink.
func (s *commitStash) add(number int, records []commitRecord) (err error) {
	var data []byte
	for i := range records {
		r := &records[i]
		key, value := r.Key(), r.Value()
		data, err = binary.Append(data, binary.BigEndian, stashedCommit{r.timestamp, int32(number), int32(len(key)), int32(len(value))})
		if err != nil {
			return err
		}
		data = append(append(data, key...), value...)
	}
	n, err := s.file.Write(data)
	s.size += int64(n)
	return err
}

// replay passes the commits for a topic to a sink.
func (s *commitStash) replay(topic string, sink commitSink) error {
	in := bufio.NewReader(io.NewSectionReader(s.file, 0, s.size))
	var records []commitRecord
	for last := 0; ; {
		number, r, err := readStashed(in)
		ended := errors.Is(err, io.EOF)
		if err != nil && !ended {
			return fmt.Errorf("read %s: %w", s.file.Name(), err)
		}
		if len(records) > 0 && (ended || number != last || len(records) == commitsAtOnce) {
			if err := sink(last, records); err != nil {
				return err
			}
			records = records[:0]
		}
		if ended {
			return nil
		}
		if r.Topic == topic {
			records = append(records, r)
			last = number
		}
	}
}

// readStashed returns the next record and the number of its partition, or io.EOF.
func readStashed(in io.Reader) (number int, _ commitRecord, _ error) {
	var h stashedCommit
	if err := binary.Read(in, binary.BigEndian, &h); err != nil {
		return 0, commitRecord{}, err
	}
	data := make([]byte, h.KeySize+h.ValueSize)
	if _, err := io.ReadFull(in, data); err != nil {
		return 0, commitRecord{}, err
	}
	var value []byte // nil for a tombstone
	if h.ValueSize > 0 {
		value = data[h.KeySize:]
	}
	c, ok := coordinator.ParseOffsetCommit(data[:h.KeySize], value)
	if !ok {
		return 0, commitRecord{}, errors.New("a commit is damaged")
	}
	return int(h.Number), commitRecord{OffsetCommit: c, timestamp: h.Timestamp}, nil
}
