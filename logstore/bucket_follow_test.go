package logstore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
)

// movingBucket shows a series of states. It may move to the next one before any call.
type movingBucket struct {
	*fakeBucket // the first state, for the calls that don't depend on it
	mu          sync.Mutex
	states      []*fakeBucket
	rng         *rand.Rand
}

func (b *movingBucket) present() *fakeBucket {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.states) > 1 && b.rng.IntN(25) == 0 {
		b.states = b.states[1:]
	}
	return b.states[0]
}

func (b *movingBucket) List(name string) ([]disk.Info, error)     { return b.present().List(name) }
func (b *movingBucket) ListDirs(name string) ([]disk.Info, error) { return b.present().ListDirs(name) }
func (b *movingBucket) Stat(name string) (disk.Info, error)       { return b.present().Stat(name) }

func (b *movingBucket) Open(name string) (disk.File, error) {
	f, err := b.present().Open(name)
	if err != nil {
		return nil, err
	}
	return &movingFile{f, b, name}, nil
}

// movingFile shows the newest content of a file, until that is removed or replaced.
type movingFile struct {
	disk.File
	b    *movingBucket
	name string
}

func (f *movingFile) update() {
	state := f.b.present()
	old, _ := f.File.Stat()
	if now, err := state.Stat(f.name); err == nil && now.Inode == old.Inode {
		f.File, _ = state.Open(f.name)
	}
}

func (f *movingFile) ReadAt(p []byte, off int64) (int, error) {
	f.update()
	return f.File.ReadAt(p, off)
}

func (f *movingFile) Stat() (disk.Info, error) {
	f.update()
	return f.File.Stat()
}

func TestFollowBucketThatChangesBetweenCalls(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { followMovingBucket(t, seed) })
	}
}

func followMovingBucket(t *testing.T, seed uint64) {
	l := newLeader(seed, 4)
	settings := map[string]string{"index.interval.bytes": "300", "segment.index.bytes": "400", "cleanup.policy": "compact"}
	m := openBucketMirror(t, newFakeBucket(memdisk.New()))
	m.addTopic(1, settings)
	states := []*fakeBucket{m.state()}
	for len(states) < 40 {
		if what, change := nextChange(t, l, m.log(), settings); what != "delete the topic" {
			change(m)
			states = append(states, m.state())
		}
	}
	b := &movingBucket{fakeBucket: states[0], states: states, rng: l.rng}
	s := openBucketReader(t, b)
	for len(b.states) > 1 {
		p := firstPartition(t, s)
		orFail(t, p.Refresh())
		_, err := p.LastStableOffset()
		orFail(t, err)
	}
	for _, state := range states {
		if costly := state.take(); len(costly) > 0 {
			t.Fatalf("following reads:\n%s", strings.Join(costly, "\n"))
		}
	}
	p, want := firstPartition(t, s), firstPartition(t, openBucketReader(t, states[len(states)-1]))
	for _, show := range []func(*logstore.Partition) []string{
		func(p *logstore.Partition) []string { return []string{describeLog(t, p)} },
		func(p *logstore.Partition) []string { return listRecords(t, p) },
	} {
		if got, want := show(p), show(want); !slices.Equal(got, want) {
			t.Fatalf("the follower has\n%q, not\n%q", got, want)
		}
	}
}
