package partition

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// TestOffsetForLeaderEpoch checks that the answers are those of LeaderEpochFileCache.endOffsetFor.
func TestOffsetForLeaderEpoch(t *testing.T) {
	const end = 100
	epochs := []layout.Epoch{{Epoch: 2, StartOffset: 10}, {Epoch: 4, StartOffset: 30}, {Epoch: 7, StartOffset: 50}}
	for epoch, want := range map[int32]EpochEnd{
		-1: UnknownEpochEnd, 0: {LeaderEpoch: 0, EndOffset: 10}, 1: {LeaderEpoch: 1, EndOffset: 10}, 2: {LeaderEpoch: 2, EndOffset: 30}, 3: {LeaderEpoch: 2, EndOffset: 30}, 4: {LeaderEpoch: 4, EndOffset: 50}, 6: {LeaderEpoch: 4, EndOffset: 50}, 7: {LeaderEpoch: 7, EndOffset: end}, 8: UnknownEpochEnd,
	} {
		if got := endOfEpoch(epochs, epoch, end); got != want {
			t.Errorf("epoch %d: %+v, want %+v", epoch, got, want)
		}
	}
	if got := endOfEpoch(nil, 0, end); got != UnknownEpochEnd {
		t.Errorf("without epochs: %+v", got)
	}
}

// TestLeaderEpochs checks that a log gets a new leader epoch each time that it is opened and
// written to, in its batches, in the checkpoint and in answers.
//
// The epoch is one higher than the last, and its first record adds it to the checkpoint. A recovery cuts off records of an
// older epoch that a crash has left after that record.
func TestLeaderEpochs(t *testing.T) {
	dir := t.TempDir()
	for range 3 {
		s := openStore(t, dir, options{})
		p := s.log(t, "t-0")
		put(t, p, "one", "two")
		closeStore(t, s)
		s = openStore(t, dir, options{})
		s.log(t, "t-0")
		closeStore(t, s) // nothing was written, so this epoch leaves no trace
	}
	p := openStore(t, dir, options{}).log(t, "t-0")
	file, err := layout.ReadFile(p.Env.Disk, p.Path(layout.EpochFile))
	if want := "0\n3\n0 0\n2 2\n4 4\n"; err != nil || string(file) != want && string(file) != "0\n3\n0 0\n1 2\n2 4\n" {
		t.Errorf("%q, %v, want %q", file, err, want)
	}
	for epoch, want := range map[int32]EpochEnd{0: {LeaderEpoch: 0, EndOffset: 2}, 1: {LeaderEpoch: 1, EndOffset: 4}, 2: {LeaderEpoch: 2, EndOffset: 6}, 3: {LeaderEpoch: 3, EndOffset: 6}} {
		if got := p.OffsetForLeaderEpoch(epoch); got != want {
			t.Errorf("epoch %d: %+v, want %+v", epoch, got, want)
		}
	}
}

// TestLeaderEpochCheckpoint checks that a wrong leader epoch checkpoint is corrected.
func TestLeaderEpochCheckpoint(t *testing.T) {
	for _, content := range []string{"", "0\n5\n0 0\n", "0\n2\n5 100\n4 50\n", "9\n1\n0 0\n", "0\r\n1\r\n0 0\r\n", "0\n1\n0 99\n"} {
		t.Run(fmt.Sprintf("%q", content), func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, options{})
			put(t, s.log(t, "t-0"), "a")
			closeStore(t, s)
			fixture.WriteFile(t, filepath.Join(dir, "t-0", layout.EpochFile), []byte(content))
			s = openStore(t, dir, options{})
			put(t, s.log(t, "t-0"), "b")
			closeStore(t, s)
			got, err := os.ReadFile(filepath.Join(dir, "t-0", layout.EpochFile))
			if err != nil || string(got) != "0\n2\n0 0\n1 1\n" {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
}

// TestLeaderEpochsOfAnotherProcess checks that a reader knows the present leader epochs of a log
// that another process writes, even if the checkpoint is wrong.
func TestLeaderEpochsOfAnotherProcess(t *testing.T) {
	for name, change := range map[string]func(file string) error{
		"as it is": func(string) error { return nil },
		"missing":  os.Remove,
		"damaged":  func(file string) error { return os.WriteFile(file, []byte("0\n7\n"), 0o644) },
		"behind":   func(file string) error { return os.WriteFile(file, []byte("0\n1\n0 0\n"), 0o644) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, options{})
			put(t, s.log(t, "t-0"), "a", "b")
			reader := openStore(t, dir, options{readOnly: true}).log(t, "t-0")
			if got := reader.Status().LeaderEpoch; got != 0 {
				t.Errorf("at first the epoch is %d", got)
			}
			for epoch := range int32(3) {
				if epoch > 0 {
					closeStore(t, s)
					s = openStore(t, dir, options{})
				}
				p := s.log(t, "t-0")
				put(t, p, "c")
				if err := errors.Join(change(filepath.Join(p.Env.Dir, layout.EpochFile)), reader.Refresh()); err != nil {
					t.Fatal(err)
				}
				if got := reader.Status().LeaderEpoch; got != epoch {
					t.Errorf("status has epoch %d, want %d", got, epoch)
				}
				for asked := range epoch + 2 {
					if got, want := reader.OffsetForLeaderEpoch(asked), p.OffsetForLeaderEpoch(asked); got != want {
						t.Errorf("epoch %d ends at %+v, want %+v", asked, got, want)
					}
				}
			}
		})
	}
}
