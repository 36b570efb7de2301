package promises

// Some files say when and where they were written. The functions here change only that, so that a test finds an archive as
// a user finds a directory after an upgrade. They spell out the stored formats, because the product's code may change.

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"golang.org/x/sys/unix"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/test/fixture"
)

// setWriteTime makes the store in an archive look as if its producers had last written at a time. Timeouts and the expiry of
// producers count from then.
func setWriteTime(t *testing.T, dir string, written time.Time) {
	t.Helper()
	for _, name := range find(t, dir, "data/__transaction_state-*/*.log") {
		fixture.EditFile(t, name, func(log []byte) []byte {
			for _, b := range batch.All(log) {
				setStateTimes(t, b, written)
			}
			return log
		})
	}
	for _, name := range find(t, dir, "data/*/*.log") {
		check(t, os.Chtimes(name, written, written))
	}
}

// setStateTimes changes an uncompressed batch of __transaction_state. The last fields of a value are the time of the last
// change, and the time at which the transaction began, or −1.
func setStateTimes(t *testing.T, b []byte, to time.Time) {
	t.Helper()
	const crcAt, attributesAt = 17, 21
	var decoder batch.Decoder
	var records batch.Records
	var r batch.Record
	check(t, decoder.Decode(b, &records))
	for records.Next(&r) {
		end := r.ValuePos + len(r.Value) - stateTagBytes(r.Value)
		for _, field := range [][]byte{b[end-16:], b[end-8:]} {
			if int64(binary.BigEndian.Uint64(field)) != -1 {
				binary.BigEndian.PutUint64(field, uint64(to.UnixMilli()))
			}
		}
	}
	check(t, records.Err())
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
}

// stateTagBytes returns how many bytes the tagged fields at the end of a transaction's state take. Version 0 has none.
func stateTagBytes(value []byte) int {
	r := kbin.Reader{Src: value}
	if r.Int16() == 0 {
		return 0
	}
	r.Span(8 + 2 + 4 + 1) // producer, epoch, timeout and status
	for range r.CompactArrayLen() {
		r.CompactBytes() // the topic
		r.Span(4 * int(r.CompactArrayLen()))
		r.Uvarint() // no tags
	}
	r.Span(8 + 8)
	return len(r.Src)
}

// otherBoot stands in an archive for the boot in which it was written.
const otherBoot = "1 0:0 00000000-0000-0000-0000-000000000000"

// thisBoot returns the boot that klogfs-producers.json would have if the store in an archive had been written here and now.
func thisBoot(t *testing.T, dir string) string {
	t.Helper()
	var st unix.Stat_t
	check(t, unix.Stat(filepath.Join(dir, "data"), &st))
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	boot := fmt.Sprintf("%d %s %s", st.Ino, device, bytes.TrimSpace(readFile(t, "/proc/sys/kernel/random/boot_id")))
	for _, name := range []string{"/diskseq", "/../diskseq"} {
		if attached, err := os.ReadFile("/sys/dev/block/" + device + name); err == nil { // not every device has one
			boot += " " + string(bytes.TrimSpace(attached))
		}
	}
	return boot
}

func replaceBoot(t *testing.T, dir, from, to string) {
	t.Helper()
	fixture.EditFile(t, filepath.Join(dir, "data", "klogfs-producers.json"), func(file []byte) []byte {
		return replaceString(t, file, from, to)
	})
}

// replaceString replaces a string that a JSON text must have.
func replaceString(t *testing.T, text []byte, from, to string) []byte {
	t.Helper()
	quoted := func(s string) []byte { return []byte(strings.TrimSpace(jsonLine(t, s))) }
	if !bytes.Contains(text, quoted(from)) {
		t.Fatalf("%q is missing in %s", from, text)
	}
	return bytes.ReplaceAll(text, quoted(from), quoted(to))
}

// journalPattern matches the journal of the restore in an archive.
const journalPattern = "state/*/journal.json"

// moveJournal makes the restore in an archive look as if the archive had been in the directory to, and not in from. The path
// of the backup is in the journal, and its hash in the name of the journal's directory.
func moveJournal(t *testing.T, dir, from, to string) {
	t.Helper()
	from += "/backup"
	to += "/backup"
	var clusterID, before, after string
	for _, name := range slices.Concat(find(t, dir, journalPattern), finishedJournals(t, dir)) {
		clusterID, before, after = moveJournalFile(t, name, from, to)
	}
	key := func(command string) string {
		return fmt.Sprintf("%.6x", sha256.Sum256([]byte(clusterID+" "+command)))
	}
	for _, pattern := range []string{"state/*-%s", "state/.%s.lock"} {
		old := find(t, dir, fmt.Sprintf(pattern, key(before)))[0]
		check(t, os.Rename(old, strings.Replace(old, key(before), key(after), 1)))
	}
}

// finishedJournals returns the journal of the last round that has finished in an archive, if there is one.
func finishedJournals(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "state", "*", "finished.json"))
	check(t, err)
	return names
}

// moveJournalFile changes the path of the backup in a journal. It returns the command before and after that.
func moveJournalFile(t *testing.T, name, from, to string) (clusterID, before, after string) {
	t.Helper()
	var journal struct {
		Version int             `json:"version"`
		Sum     uint32          `json:"sum"`
		State   json.RawMessage `json:"state"`
	}
	check(t, readJSON(name, &journal))
	checkEqual(t, "the checksum of the journal", journal.Sum, crc32.ChecksumIEEE(journal.State))
	var state struct{ ClusterID, Command string }
	check(t, json.Unmarshal(journal.State, &state))

	command := strings.Replace(state.Command, usertext.ShellPath(from), usertext.ShellPath(to), 1)
	journal.State = replaceString(t, journal.State, state.Command, command)
	journal.State = replaceString(t, journal.State, from, to)
	journal.Sum = crc32.ChecksumIEEE(journal.State)
	fixture.WriteFile(t, name, []byte(strings.TrimSpace(jsonLine(t, journal))))
	return state.ClusterID, state.Command, command
}
