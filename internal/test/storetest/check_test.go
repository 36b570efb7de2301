package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/produce"
)

// TestCheckOfGrowingStore checks that no damage is found in a store while records are appended.
func TestCheckOfGrowingStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: config.Server{"log.segment.bytes": "20000", "log.index.interval.bytes": "100"}})
	p := teststore.NewTopic(t, s, "t", nil)
	w := produce.NewLineWriter(p, format.Values)
	const maxRecords = 20_000 // otherwise, each check would take longer than the one before
	checkWhile(t, dir, maxRecords, func(i int) error {
		_, err := fmt.Fprintf(w, "record %d\n", i)
		return err
	})
}

// TestCheckWhileTopicsChange checks that no damage is found in a store while topics are created and deleted.
func TestCheckWhileTopicsChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{})
	checkWhile(t, dir, math.MaxInt, func(i int) error {
		err := s.CreateTopic(fmt.Sprint("t", i), 3, nil)
		if err == nil && i > 0 {
			err = s.DeleteTopic(fmt.Sprint("t", i-1))
		}
		return err
	})
}

// checkWhile checks a store many times and expects no damage. Meanwhile it calls change, at most count times.
func checkWhile(t *testing.T, dir string, count int, change func(i int) error) {
	t.Helper()
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for i := range count {
			select {
			case <-stop:
				return
			default:
			}
			if err := change(i); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	for range fixture.Size(8, 30) {
		if found := damageIn(t, dir); len(found) > 0 {
			t.Errorf("%v", found)
		}
	}
	close(stop)
	<-done
}

// copyInUse copies a directory like rsync, while step changes it. It copies the files of a
// directory first, each with its length at that time, which may end within a write.
func copyInUse(t *testing.T, random *rand.Rand, from, to string, step func()) {
	t.Helper()
	fixture.MkdirAll(t, to)
	entries, err := os.ReadDir(from)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortStableFunc(entries, func(a, b os.DirEntry) int {
		switch {
		case a.IsDir() == b.IsDir():
			return 0
		case a.IsDir():
			return 1
		}
		return -1
	})
	for _, e := range entries {
		if e.IsDir() {
			copyInUse(t, random, filepath.Join(from, e.Name()), filepath.Join(to, e.Name()), step)
			continue
		}
		name := filepath.Join(from, e.Name())
		content, err := os.ReadFile(name)
		if err == nil && strings.Contains(name, "plain-0") && random.IntN(3) == 0 {
			step()
			if later, err := os.ReadFile(name); err == nil && strings.HasSuffix(name, layout.SuffixLog) && bytes.HasPrefix(later, content) {
				content = later[:len(content)+random.IntN(len(later)-len(content)+1)]
			}
		}
		if errors.Is(err, fs.ErrNotExist) || e.Name() == logdir.LockFile {
			continue // rsync ignores it, too
		}
		if err != nil {
			t.Fatal(err)
		}
		fixture.WriteFile(t, filepath.Join(to, e.Name()), content)
	}
}

// readableLines returns the readable values of each partition, by name.
func readableLines(t *testing.T, dir string, opts logstore.Options) map[string]string {
	t.Helper()
	opts.SkipCorrupt = true
	s := openStore(t, dir, opts)
	all := map[string]string{}
	for _, p := range s.Partitions() {
		all[p.Name()] = teststore.Text(t, p, format.Values)
	}
	teststore.Close(t, s)
	return all
}

// TestCheckPredictsLoss copies a store while records are appended, compacted, deleted and
// truncated, and damages some of the copies. The check must report damage if and only if a start
// loses records or leaves damage.
func TestCheckPredictsLoss(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(11, 12))
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: config.Server{"log.segment.bytes": "1000", "log.index.interval.bytes": "100", "log.cleaner.enable": "false"}})
	plain, keyed := teststore.NewTopic(t, s, "plain", nil), teststore.NewTopic(t, s, "keyed", teststore.Compacted())
	n, steps := 0, 0
	step := func() {
		if steps--; steps < 0 {
			return // otherwise, each copy would take longer than the one before
		}
		for range random.IntN(8) {
			n++
			teststore.Produce(t, plain, fmt.Sprint("record ", n))
			teststore.Put(t, keyed, fmt.Sprint("key ", random.IntN(5)), fmt.Sprint(n))
		}
		var err error
		switch start := plain.LogStartOffset(); random.IntN(20) {
		case 0:
			if plain.EndOffset()-start > 60 { // if all segments are deleted during a copy, that is a loss
				_, err = plain.DeleteRecords(start + 20)
			}
		case 1:
			err = errors.Join(plain.Sync(), keyed.Sync(), plain.Views.Log.Shared.WriteCheckpoints(plain.Views.Log.Dir))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	rounds := fixture.Size(8, 30)
	damaged, flipped := 0, 0
	for round := range rounds {
		if round%5 == 0 {
			compact(t, keyed)
		}
		copied := filepath.Join(t.TempDir(), "copy")
		_, err := plain.DeleteRecords(max(plain.LogStartOffset(), plain.EndOffset()-100))
		if err == nil && round%3 == 0 {
			_, err = plain.Views.Log.TruncateTo(max(plain.LogStartOffset(), plain.EndOffset()-10))
		}
		if err != nil {
			t.Fatal(err)
		}
		steps = 15
		step()
		copyInUse(t, random, dir, copied, step)
		had := readableLines(t, copied, logstore.Options{ReadOnly: true})
		change := "nothing"
		if round%2 == 1 {
			change = damageSome(t, random, copied, round%4 == 3)
			flipped++
		}
		if checkPrediction(t, copied, had, fmt.Sprintf("round %d, %s", round, change)) {
			damaged++
		}
	}
	if damaged == 0 || damaged > flipped {
		t.Errorf("%d copies are damaged, %d were changed", damaged, flipped)
	}
}

// damageSome flips a bit of a record, or of the base offset of its batch, in a random segment. It returns its position.
func damageSome(t *testing.T, random *rand.Rand, dir string, inBaseOffset bool) string {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "plain-0", "*"+layout.SuffixLog))
	if err != nil {
		t.Fatal(err)
	}
	if len(logs) == 0 {
		return "nothing: all segments were deleted meanwhile"
	}
	name, at := logs[random.IntN(len(logs))], -1
	fixture.EditFile(t, name, func(b []byte) []byte {
		if n := bytes.Count(b, []byte("record ")); n > 0 {
			for range random.IntN(n) + 1 {
				at += 1 + bytes.Index(b[at+1:], []byte("record "))
			}
			if inBaseOffset {
				at = baseOffsetByte(random, b, at)
			}
			b[at] ^= 1
		}
		return b
	})
	return fmt.Sprintf("%s at %d", filepath.Base(name), at)
}

// baseOffsetByte returns the position of a byte in the base offset of the batch that has a position.
func baseOffsetByte(random *rand.Rand, log []byte, at int) int {
	pos := 0
	for _, b := range batch.All(log) {
		if pos+len(b) > at {
			break
		}
		pos += len(b)
	}
	return pos + 5 + random.IntN(3)
}

// checkPrediction compares the result of a check with what a start does. It reports whether there
// is damage. had has the lines of each partition before the damage.
func checkPrediction(t *testing.T, dir string, had map[string]string, name string) bool {
	t.Helper()
	before := damageIn(t, dir)
	has := readableLines(t, dir, logstore.Options{Config: config.Server{"log.cleaner.enable": "false"}})
	left := damageIn(t, dir)
	lost := ""
	for partition, lines := range had {
		if !strings.HasPrefix(has[partition], lines) {
			lost += " " + partition
		}
	}
	if want := lost != "" || len(left) > 0; want != (len(before) > 0) {
		t.Errorf("%s: check finds %v; a start loses records of %q and leaves %v", name, before, lost, left)
	}
	return len(before) > 0
}

// TestCheckPredictsStart damages each batch of a log. Some are durable and some are not. The check
// must report what a start will do, after a crash and after a clean shutdown.
func TestCheckPredictsStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{})
	p := teststore.NewTopic(t, s, "t", nil)
	const durable, all = 3, 6
	for i := range all {
		if i == durable {
			if err := errors.Join(p.Sync(), p.Views.Log.Shared.WriteCheckpoints(p.Views.Log.Dir)); err != nil {
				t.Fatal(err)
			}
		}
		teststore.Produce(t, p, fmt.Sprint("record ", i))
	}
	size := int(p.Bytes()) / all
	crashed := fixture.Copy(t, dir)
	teststore.Close(t, s)
	for stop, logs := range map[string]string{"crash": crashed, "clean": dir} {
		for i := range all - 1 {
			t.Run(fmt.Sprintf("%s/%d", stop, i), func(t *testing.T) {
				dir := fixture.Copy(t, logs)
				fixture.EditFile(t, filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog)), fixture.Flip(i*size+size-2))
				found := checked(t, dir)
				said := slices.ContainsFunc(found, func(f check.Finding) bool { return strings.Contains(f.Recovery, "cut off here") })
				kept := slices.ContainsFunc(found, func(f check.Finding) bool { return strings.Contains(f.Recovery, "stay unreadable") })
				p := teststore.Partition(t, openStore(t, dir, logstore.Options{}), "t-0")
				cuts := p.Cuts()
				if cut := p.EndOffset() < all; said != cut || kept == cut || cut != (len(cuts) == 1) || cut != (stop == "crash" && i >= durable) {
					t.Fatalf("check finds %+v, the log ends at %d, cut off: %+v", found, p.EndOffset(), cuts)
				}
				if len(cuts) == 1 && (cuts[0].Records != int64(all-i-1) || cuts[0].Bytes != int64((all-i)*size) || !strings.Contains(cuts[0].File, ".log.cut-")) {
					t.Errorf("%+v was cut off", cuts[0])
				}
			})
		}
	}
}
