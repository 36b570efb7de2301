package interop

import (
	"bytes"
	"compress/gzip"
	bigendian "encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"regexp"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/kafkatest"
)

// message returns a message of format 0 or 1 without a key.
func message(magic byte, offset int64, attributes byte, value []byte) []byte {
	body := []byte{magic, attributes}
	if magic == 1 {
		body = bigendian.BigEndian.AppendUint64(body, uint64(1_750_000_000_000+offset))
	}
	body = append(body, 0xff, 0xff, 0xff, 0xff)
	body = append(bigendian.BigEndian.AppendUint32(body, uint32(len(value))), value...)
	b := bigendian.BigEndian.AppendUint64(nil, uint64(offset))
	b = bigendian.BigEndian.AppendUint32(b, uint32(len(body)+crc32.Size))
	return append(bigendian.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(body)), body...)
}

// wrapper returns a compressed message that contains other messages.
func wrapper(t *testing.T, magic byte, offset int64, inner ...[]byte) []byte {
	t.Helper()
	const gzipped = 1
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if _, err := z.Write(bytes.Join(inner, nil)); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return message(magic, offset, gzipped, packed.Bytes())
}

// TestLegacyWrappers decodes compressed sets of messages. The offsets and timestamps must be
// those that Kafka finds.
func TestLegacyWrappers(t *testing.T) {
	k := kafkatest.Require(t)
	one := func(magic byte, offset int64) []byte { return message(magic, offset, 0, []byte("v")) }
	log := bytes.Join([][]byte{
		wrapper(t, 1, 0, one(1, 0), one(1, 1), one(1, 2)), // as old versions of librdkafka wrote it
		wrapper(t, 1, 0, one(1, 1), one(1, 5)),
		wrapper(t, 0, 0, one(0, 0)),
		wrapper(t, 1, 9, one(1, 0), one(1, 2)),
		wrapper(t, 0, 9, one(0, 7), one(0, 9)),
		wrapper(t, 1, 9, one(0, 0), one(0, 1)),
		wrapper(t, 0, 9, one(1, 8), one(1, 9)),
	}, nil)
	t.Chdir(t.TempDir())
	const name = "00000000000000000000.log"
	if err := os.WriteFile(name, log, 0o600); err != nil {
		t.Fatal(err)
	}
	want := ""
	printed := k.Run(t, "org.apache.kafka.tools.DumpLogSegments", "--deep-iteration", "--files", name)
	for _, m := range regexp.MustCompile(`(?m)^\| offset: (\d+) \w+: (-?\d+) `).FindAllSubmatch(printed, -1) {
		want += fmt.Sprintf("%s %s\n", m[1], m[2])
	}
	got := ""
	for len(log) > 0 {
		var d batch.Decoder
		var records batch.Records
		if err := d.Decode(log, &records); err != nil {
			t.Fatalf("%v after\n%s", err, got)
		}
		var r batch.Record
		for records.Next(&r) {
			got += fmt.Sprintf("%d %d\n", r.Offset, r.Timestamp)
		}
		h, err := batch.ParseHeader(log)
		if err != nil {
			t.Fatal(err)
		}
		log = log[h.Size():]
	}
	if got != want || want == "" {
		t.Errorf("offsets and timestamps:\n%swant, according to Kafka:\n%s", got, want)
	}
}
