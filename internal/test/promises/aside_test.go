package promises

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/batch"
)

// purgedSource has the arguments of klogfs serve for the cluster of the mirror in an archive.
const purgedSource = "--allow-delete data"

// TestSetAsideGoesOn reads and restores the records that earlier commits have set aside, and adds the next deletion to them.
func TestSetAsideGoesOn(t *testing.T) {
	if *writer != "" {
		writeSetAside(t, program(*writer))
	}
	asideFormat.forEach(t, func(t *testing.T, dir string) {
		aside := "mirror/" + filepath.Base(find(t, dir, "mirror/*-stray")[0])
		values := func(source, topic string) string {
			return strings.Join(strings.Fields(current.run(t, dir, "klogfs cat --isolation read_committed "+source+" "+topic)), " ")
		}
		checkEqual(t, "the findings", current.run(t, dir, "klogfs check "+aside), "")
		checkEqual(t, "the records that were set aside", values(aside, "ledger"), "plain 0 first 0")

		s := current.serve(t, dir, purgedSource)
		s.deleteRecords("ledger", -1)
		current.run(t, dir, "klogfs mirror --once kafka://"+s.address+" mirror")
		current.run(t, dir, "klogfs restore --state-dir state --append "+aside+" kafka://"+s.address)
		checkEqual(t, "the restored records", values("kafka://"+s.address, "ledger"), "plain 0 first 0 second 1 last 1")
		s.stop()
	})
}

// deleteRecords deletes the records before an offset from partition 0.
func (s *server) deleteRecords(topic string, before int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, before, -1)
	responses, err := s.admin.DeleteRecords(s.t.Context(), offsets)
	check(s.t, err)
	check(s.t, responses.Error())
}

// writeSetAside lets a program set aside a deletion that ends within two transactions, and packs the mirror and its source.
func writeSetAside(t *testing.T, old program) {
	t.Helper()
	const flags = "--create -c offsets.topic.num.partitions=1 -c transaction.state.log.num.partitions=1 -c log.index.size.max.bytes=4096 "
	for ending, signal := range endings {
		dir := t.TempDir()
		s := old.serve(t, dir, flags+purgedSource)
		_, err := s.admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"cleanup.policy": new("delete"), "retention.ms": new("-1")}, "ledger")
		check(t, err)
		fillLedger(s)
		old.run(t, dir, "klogfs mirror --once --set-aside 36500d kafka://"+s.address+" mirror")
		old.run(t, dir, "klogfs topic alter kafka://"+s.address+" --topic ledger --config retention.bytes=1000000000")
		s.deleteRecords("ledger", 3)
		m := old.start(t, dir, "klogfs mirror kafka://"+s.address+" mirror")
		m.until(func() error { return expectText(m.log.String(), "their copy was set aside") })
		m.end(signal)
		s.stop()
		replaceBoot(t, dir, thisBoot(t, dir), otherBoot)
		asideFormat.pack(t, ending, dir, "data", "mirror")
	}
}

func fillLedger(s *server) {
	s.t.Helper()
	plain := s.newProducer(nil)
	committed := s.newProducer(new("committed"))
	aborted := s.newProducer(new("aborted"))
	check(s.t, s.addPartition(committed, "ledger"))
	check(s.t, s.addPartition(aborted, "ledger"))
	s.mustSend(plain, "ledger", 0, "plain")
	s.mustSend(aborted, "ledger", 0, "aborted")
	s.mustSend(committed, "ledger", 0, "first")
	s.mustSend(committed, "ledger", 1, "second")
	check(s.t, s.endTransaction(aborted, batch.ControlAbort))
	check(s.t, s.endTransaction(committed, batch.ControlCommit))
	s.mustSend(plain, "ledger", 1, "last")
}

func expectText(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("%q is missing in %s", want, text)
	}
	return nil
}
