package restore_test

import (
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/verdict"
	"klogfs/internal/search"
	"klogfs/internal/serve"
	sources "klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
)

// TestOnAnotherDisk runs cat, serve, check and restore on a store that only its disk.FS has, and whose files have no descriptors.
func TestOnAnotherDisk(t *testing.T) {
	target, d := newServer(t), memdisk.New()
	dirs := []string{filepath.Join(t.TempDir(), "only-in-memory")}
	store := teststore.Open(t, dirs[0], logstore.Options{Disk: d, Config: teststore.FewOffsets})
	line := strings.Repeat("x", 100<<10) // a fetch would use sendfile
	teststore.Produce(t, teststore.NewTopic(t, store, "t", nil), line)
	teststore.Commit(t, store, "g", "t-0", 1)
	teststore.Close(t, store)
	reading := logstore.Options{Disk: d, ReadOnly: true, MustExist: true}
	cat := func(what string, from open.Address, opts sources.Options) {
		s, err := open.Source(t.Context(), from, opts)
		target.must(err)
		defer s.Close()
		var out strings.Builder
		all := search.Options{Topics: sources.Topics{"t"}, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}}
		if _, err := search.New(s, all, &out).Run(t.Context()); err != nil || out.String() != line+"\n" {
			t.Errorf("%s: got %d bytes, %v", what, out.Len(), err)
		}
	}
	cat("cat", open.Address{LogDirs: dirs}, sources.Options{Options: reading})

	stored, err := open.Stored(dirs, "", reading)
	target.must(err)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	target.must(err)
	log := slog.New(slog.DiscardHandler)
	opts := serve.Options{Listeners: serve.Direct(l), Limits: serve.DefaultLimits, Log: log}
	var serving sync.WaitGroup
	serving.Go(func() { serve.New(stored, opts).Serve(t.Context()) })
	t.Cleanup(func() {
		serving.Wait()
		target.must(stored.Close())
	})
	cat("serve", open.Address{Cluster: "kafka://" + l.Addr().String()}, sources.Options{Options: logstore.Options{Log: log}, Timeout: time.Minute})

	if sum, err := check.Run(t.Context(), dirs, check.Options{Disk: d}); err != nil || sum.Findings > 0 || sum.Records != 2 {
		t.Errorf("check: %+v, %v", sum, err)
	}
	if v, err := verdict.Reach(t.Context(), dirs, verdict.Options{Medium: backup.Medium{FS: d}}); err != nil || v.Topics != 1 || v.Groups != 1 || len(v.Problems) > 0 {
		t.Errorf("verdict: %+v, %v", v, err)
	}

	restored := filepath.Join(t.TempDir(), "restored")
	report, err := restore.Run(t.Context(), restore.Options{
		Medium: backup.Medium{FS: d}, Backup: dirs, Brokers: []restore.Node{{ID: 1, Dir: restored}},
		Warn:     func(message string) { t.Error(message) },
		Damaged:  func(f check.Finding) { t.Error(f) },
		Progress: func(string) (func(int64, int64), func()) { return nil, func() {} },
	})
	if err != nil || report.Groups != 1 {
		t.Fatalf("restore: %+v, %v", report, err)
	}
	cat("restore", open.Address{LogDirs: []string{restored}}, sources.Options{Options: logstore.Options{ReadOnly: true}})
	target.restore(dirs[0], attempt{Options: restore.Options{Medium: backup.Medium{FS: d}}})
	if got := teststore.Text(t, teststore.Partition(t, target.store, "t-0"), format.Values); got != line+"\n" {
		t.Errorf("restore into a cluster: got %d bytes", len(got))
	}
}
