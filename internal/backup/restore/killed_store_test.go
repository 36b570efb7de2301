package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// TestKilledCoordinator restores a store whose coordinator has committed a transaction at the time 5, and has written only
// one of its markers. Another transaction is open.
func TestKilledCoordinator(t *testing.T) {
	for name, test := range map[string]struct {
		copied, damaged bool
		until           *int64
		want            string
		mayBeTorn       bool
		states          int64
	}{
		"in place":            {want: "x", states: 2},
		"copied while it ran": {copied: true, want: "x", mayBeTorn: true},
		"damage elsewhere":    {damaged: true, want: "x", states: 2},
		"until the decision":  {until: new(int64(5)), want: "x"},
		"until before it":     {until: new(int64(4))},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t, "a-0", "b-0", "c-0", "__transaction_state-0", "__transaction_state-1")
			state := func(partition, id string, producer int64, status int8) {
				value, err := coordinator.TransactionState{ProducerID: producer, Status: status, Updated: 5}.Value()
				s.must(err)
				s.record(naming.TransactionsTopic+partition, 5, noProducer, coordinator.TransactionalIDKey(id), value)
			}
			s.value("a-0", 1, 7, "x")
			s.value("b-0", 1, 7, "x")
			s.value("c-0", 1, 8, "open")
			state("-0", "b", 7, coordinator.PrepareCommit)
			state("-0", "d", 8, coordinator.Ongoing)
			s.marker("a-0", 6, 7, batch.ControlCommit)
			if test.damaged {
				state("-1", "a", 9, coordinator.Empty)
				state("-1", "c", 10, coordinator.Empty)
			}
			dir := s.closed()
			if test.damaged {
				fixture.EditFile(t, filepath.Join(dir, naming.TransactionsTopic+"-1", layout.SegmentFile(0, layout.SuffixLog)), fixture.Flip(batch.HeaderSize+9))
			}
			var st syscall.Stat_t
			if s.must(syscall.Stat(dir, &st)); test.copied {
				st.Ino++
			}
			s.must(os.Remove(filepath.Join(dir, layout.CleanShutdownFile)))
			fixture.WriteFile(t, filepath.Join(dir, layout.ProducersFile), fmt.Appendf(nil, `{"nextProducerId":11,"boot":"%d 8:1 earlier"}`, st.Ino))

			if test.mayBeTorn {
				refusesTorn(t, dir, restore.Options{}, openAtEnd)
			}
			r := run(t, dir, restore.Options{Until: test.until, SkipDamage: test.damaged, AcceptLoss: test.mayBeTorn})
			restored := r.open()
			a, b, c := values(t, restored, "a-0"), values(t, restored, "b-0"), values(t, restored, "c-0")
			if states := teststore.Partition(t, restored, naming.TransactionsTopic+"-0").EndOffset(); a != test.want || b != a || c != "" || states != test.states {
				t.Errorf("a has %q, b %q and c %q; %d states\n%s", a, b, c, states, r.messages)
			}
		})
	}
}
