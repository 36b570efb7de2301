package powercut

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"powercut-device": Serve})
}

// TestCut writes files, syncs every second one, and cuts the power at random moments. Synced
// files must never be lost. At least one other file must be lost, because otherwise the test
// would not prove anything.
func TestCut(t *testing.T) {
	fixture.Require(t, Needs...)
	disk := Start(t, "powercut-device", Format(t))
	const files = 40
	var written [files]int64
	for i := range files {
		f, err := os.Create(filepath.Join(disk.Dir, fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fprint(f, "content ", i); err != nil {
			t.Fatal(err)
		}
		if i%2 == 0 {
			if err := f.Sync(); err != nil {
				t.Fatal(err)
			}
		}
		written[i] = disk.Now()
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	recording, err := disk.Stop()
	if err != nil {
		t.Fatal(err)
	}
	lost := 0
	for seed := range uint64(15) {
		rng := rand.New(rand.NewPCG(seed, 0))
		moment, content, err := recording.Cut(rng, rng.IntN(recording.Len()+1))
		if err != nil {
			t.Fatal(err)
		}
		after := Start(t, "powercut-device", content)
		for i := range files {
			text, err := os.ReadFile(filepath.Join(after.Dir, fmt.Sprint(i)))
			whole := err == nil && string(text) == fmt.Sprint("content ", i)
			switch {
			case whole || written[i] > moment:
			case i%2 == 0:
				t.Errorf("seed %d, at %d: file %d was synced at %d: %q, %v", seed, moment, i, written[i], text, err)
			default:
				lost++
			}
		}
		if _, err := after.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	if lost == 0 {
		t.Error("no power cut has lost anything")
	}
}
