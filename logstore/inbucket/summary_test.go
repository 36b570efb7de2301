package inbucket

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/index"
)

var example = &Summary{
	Generation: 77, Verified: true, CleanedAt: 5000, FirstDirty: FirstBatch{Base: 10, Size: 900, Timestamp: 4000},
	Active: Segment{
		Base: 100, Next: 130, Size: 9000, Modified: 7000, FirstTimestamp: 6000, MaxTimestamp: 6500, MaxOffset: 129,
		OffsetBytes: 16, TimeBytes: 24, TxnBytes: 34,
		LastOffset: index.OffsetEntry{RelativeOffset: 20, Position: 8500}, LastTime: index.TimeEntry{Timestamp: 6400, RelativeOffset: 19},
	},
	Last: batch.Header{
		Magic: 2, BaseOffset: 127, Length: 88, PartitionLeaderEpoch: 3, CRC: 0xfedcba98, Attributes: 16, LastOffsetDelta: 2,
		BaseTimestamp: 6490, MaxTimestamp: 6500, ProducerID: 9, ProducerEpoch: 1, BaseSequence: 40, Count: 3,
	},
	Open:       []Transaction{{ProducerID: 9, FirstOffset: 127}},
	Bookmarked: true, BookmarkCRC: 0x89abcdef,
	Producers: []index.ProducerEntry{
		{ProducerID: 9, ProducerEpoch: 1, LastSequence: 42, LastOffset: 129, OffsetDelta: 2, Timestamp: 6500, CoordinatorEpoch: -1, CurrentTxnFirstOffset: 127},
	},
}

// Backups have this encoding, so it must never change.
const exampleFile = "019a0102904e14880ec03ec8018402d08c01b06d00e05dc865820220304428e88401806426fe01b0010604b0eae5ed1f2004b465c865120250060212fe0102deb7de9a1102120254820204c86501fe01faf35511"

func TestSummaryFile(t *testing.T) {
	file := example.Append(nil)
	if got := hex.EncodeToString(file); got != exampleFile {
		t.Fatalf("the file is %s", got)
	}
	if got, err := ParseSummary(file); err != nil || !reflect.DeepEqual(got, example) {
		t.Fatalf("parsed %+v, %v", got, err)
	}
	for i := range file {
		if _, err := ParseSummary(file[:i]); !errors.Is(err, ErrSummary) {
			t.Errorf("the first %d bytes: %v", i, err)
		}
		file[i] ^= 4
		if _, err := ParseSummary(file); !errors.Is(err, ErrSummary) {
			t.Errorf("a wrong byte at %d: %v", i, err)
		}
		file[i] ^= 4
	}
}

func FuzzParseSummary(f *testing.F) {
	for _, s := range []*Summary{example, {}} {
		file := s.Append(nil)
		f.Add(file[:len(file)-4])
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		s, err := ParseSummary(binary.BigEndian.AppendUint32(content[:len(content):len(content)], Checksum(content)))
		if err != nil {
			return
		}
		if again, err := ParseSummary(s.Append(nil)); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%+v becomes %+v, %v", s, again, err)
		}
	})
}

func TestFailedRequestIsNoEndOfFile(t *testing.T) {
	for _, cause := range []error{io.EOF, io.ErrUnexpectedEOF, fs.ErrNotExist} {
		err := MarkFailed(fmt.Errorf("%w: %w", syscall.EIO, cause))
		if !Failed(err) || errors.Is(err, cause) || !errors.Is(err, syscall.EIO) {
			t.Errorf("%v is taken for its cause, or has lost its errno", err)
		}
	}
	if Failed(MarkFailed(io.EOF)) {
		t.Error("the end of a file is a failure")
	}
}
