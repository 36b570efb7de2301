package interop

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/dump"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// compareDumps checks that package dump prints the same as Kafka's DumpLogSegments.
func compareDumps(t *testing.T, k *kafkatest.Kafka, o dump.Options, files []string, flags ...string) {
	t.Helper()
	want, got := runBothTools(t, k, o, files, flags...)
	checkEqual(t, strings.Join(flags, " "), got, want)
}

// runBothTools returns the output of Kafka's DumpLogSegments and of package dump. If Kafka's
// tool fails, package dump must return an error.
func runBothTools(t *testing.T, k *kafkatest.Kafka, o dump.Options, files []string, flags ...string) (want, got []byte) {
	t.Helper()
	flags = append(flags, "--files", strings.Join(files, ","))
	want, kafkaErr := k.Try(t, "org.apache.kafka.tools.DumpLogSegments", flags...)
	o.From, o.To = dump.FirstOffset, dump.NoOffset
	if o.MaxBytes == 0 {
		o.MaxBytes = dump.NoLimit
	}
	o.MaxMessageSize = dump.DefaultMaxMessageSize
	var out, stderr bytes.Buffer
	err := dump.Files(&out, &stderr, files, o)
	if kafkaErr != nil && err == nil {
		t.Errorf("%v: no error, but Kafka's tool failed: %v", flags, kafkaErr)
	}
	return want, out.Bytes()
}

// partitionFiles returns the files of some partitions that have one of the suffixes.
func partitionFiles(t *testing.T, suffixes []string, partitions ...string) []string {
	t.Helper()
	var files []string
	for _, partition := range partitions {
		files = append(files, segmentFiles(t, partition, suffixes...)...)
	}
	if len(files) == 0 {
		t.Fatal("no files")
	}
	return files
}

// TestDump compares dumps of a broker's files with those of Kafka's DumpLogSegments.
func TestDump(t *testing.T) {
	k := kafkatest.Require(t)
	t.Setenv("LC_ALL", "C.UTF-8") // otherwise Java prints ? for non-ASCII characters
	logs, killed := fixture.Unpack(t, "logs"), fixture.Unpack(t, "killed")
	indexes := []string{".index", ".timeindex", ".txnindex", ".snapshot"}
	contents := dump.Options{PrintDataLog: true}

	t.Run("contents", func(t *testing.T) {
		t.Chdir(logs)
		legacy, err := filepath.Glob("legacy-*")
		if err != nil || len(legacy) != 8 {
			t.Fatal(legacy, err)
		}
		partitions := append(legacy, "edge-0", "txn-0", "trimmed-0", "compacted-zstd-0", "codec-lz4-0",
			"kcat-snappy-0", "__transaction_state-0", "__cluster_metadata-0")
		compareDumps(t, k, contents, partitionFiles(t, []string{".log", ".checkpoint"}, partitions...), "--print-data-log")
		compareDumps(t, k, dump.Options{PrintDataLog: true, SkipRecordMetadata: true},
			partitionFiles(t, []string{".log"}, "txn-0", "legacy-v1-gzip-0"), "--print-data-log", "--skip-record-metadata")
		compareDumps(t, k, dump.Options{DeepIteration: true}, partitionFiles(t, []string{".log"}, "txn-0"), "--deep-iteration")
		compareDumps(t, k, dump.Options{MaxBytes: 3000}, partitionFiles(t, []string{".log"}, "txn-0", "edge-0"), "--max-bytes", "3000")
		compareDumps(t, k, dump.Options{}, partitionFiles(t, indexes, "txn-0", "trimmed-0", "times-0"))
		offsets := &dump.Messages{Known: coordinator.OffsetsType, Key: coordinator.OffsetsKey, Value: coordinator.OffsetsValue}
		compareDumps(t, k, dump.Options{PrintDataLog: true, Messages: offsets},
			partitionFiles(t, []string{".log"}, "__consumer_offsets-1", "__consumer_offsets-3"), "--offsets-decoder")
		transactions := &dump.Messages{Known: coordinator.TransactionType, Key: coordinator.TransactionKey, Value: coordinator.TransactionValue}
		compareDumps(t, k, dump.Options{PrintDataLog: true, Messages: transactions},
			partitionFiles(t, []string{".log"}, "__transaction_state-0", "__transaction_state-1"), "--transaction-log-decoder")
		compareDumps(t, k, dump.Options{PrintDataLog: true, Messages: &dump.Messages{Value: coordinator.ClusterValue}},
			partitionFiles(t, []string{".log", ".checkpoint"}, "__cluster_metadata-0"), "--cluster-metadata-decoder")
	})
	t.Run("killed", func(t *testing.T) {
		t.Chdir(killed)
		partitions := []string{"codec-none-0", "epochs-0", "killed-0"}
		compareDumps(t, k, contents, partitionFiles(t, []string{".log"}, partitions...), "--print-data-log")
		compareDumps(t, k, dump.Options{}, partitionFiles(t, indexes, partitions...))
		compareDumps(t, k, dump.Options{VerifyIndexOnly: true}, partitionFiles(t, indexes, partitions...), "--verify-index-only")
		for _, index := range partitionFiles(t, indexes[:2], "codec-none-0", "epochs-0") {
			compareDumps(t, k, dump.Options{IndexSanityCheck: true}, []string{index}, "--index-sanity-check")
		}
	})
}

// TestDumpBinary compares dumps of keys, values and header names that are not valid UTF-8.
func TestDumpBinary(t *testing.T) {
	k := kafkatest.Require(t)
	t.Setenv("LC_ALL", "C.UTF-8")
	random := rand.New(rand.NewPCG(7, 70))
	// These are bytes at the limits of the ranges that UTF-8 distinguishes.
	limits := []byte("a\x00\n\x80\x8f\x90\x9f\xa0\xbf\xc0\xc1\xc2\xdf\xe0\xe1\xed\xef\xf0\xf1\xf4\xf5\xf8\xff")
	randomBytes := func() []byte {
		b := make([]byte, random.IntN(12))
		for i := range b {
			b[i] = limits[random.IntN(len(limits))]
		}
		return b
	}
	var segment []byte
	var b batch.Builder
	for i := range 100 {
		b.Begin(nil, batch.BuilderOptions{Codec: batch.Codec(i % 5)})
		for range 200 {
			b.Append(1_750_000_000_000, randomBytes(), randomBytes(), []batch.RecordHeader{{Key: randomBytes()}, {Key: randomBytes()}})
		}
		out, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		batch.SetBaseOffset(out, int64(i*200))
		segment = append(segment, out...)
	}
	t.Chdir(t.TempDir())
	const name = "00000000000000000000.log"
	if err := os.WriteFile(name, segment, 0o600); err != nil {
		t.Fatal(err)
	}
	compareDumps(t, k, dump.Options{PrintDataLog: true}, []string{name}, "--print-data-log")
}

// TestDumpDamaged compares dumps of damaged files.
func TestDumpDamaged(t *testing.T) {
	k := kafkatest.Require(t)
	t.Setenv("LC_ALL", "C.UTF-8")
	logs := fixture.Unpack(t, "logs")
	for i, tc := range []struct {
		file   string
		change func([]byte) []byte
	}{
		{"txn-0/00000000000000000000.log", setByte(75, 'X')},
		{"txn-0/00000000000000000000.log", setByte(22, 5)},
		{"txn-0/00000000000000000000.log", setByte(60, 9)},
		{"txn-0/00000000000000000000.log", setByte(16, 0xff)},
		{"txn-0/00000000000000000000.log", func(b []byte) []byte { return b[:len(b)-5] }},
		{"txn-0/00000000000000000000.log", func(b []byte) []byte { return append(b, make([]byte, 4096)...) }},
		{"txn-0/00000000000000000000.log", func(b []byte) []byte { return append(b, b...) }},
		{"codec-gzip-0/00000000000000000000.log", setByte(100, 'X')},
		{"legacy-v1-gzip-0/00000000000000000000.log", setByte(60, 'X')},
		{"legacy-v0-none-0/00000000000000000000.log", setByte(40, 'X')},
		{"txn-0/00000000000000000016.index", setByte(3, 7)},
		{"txn-0/00000000000000000016.index", setByte(7, 7)},
		{"txn-0/00000000000000000016.timeindex", setByte(11, 7)},
		{"txn-0/00000000000000000016.timeindex", setByte(7, 7)},
		{"txn-0/00000000000000000016.txnindex", func(b []byte) []byte { return b[:50] }},
		{"txn-0/00000000000000000016.snapshot", setByte(30, 7)},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(filepath.Join(logs, filepath.Dir(tc.file)))); err != nil {
				t.Fatal(err)
			}
			t.Chdir(dir)
			name := filepath.Base(tc.file)
			if err := os.WriteFile(name, tc.change(readFile(t, name)), 0o600); err != nil {
				t.Fatal(err)
			}
			compareDumps(t, k, dump.Options{PrintDataLog: true}, []string{name}, "--print-data-log")
		})
	}
}

// setByte returns a function that changes one byte.
func setByte(at int, v byte) func([]byte) []byte {
	return func(b []byte) []byte {
		b[at] = v
		return b
	}
}
