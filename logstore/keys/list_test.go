package keys

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// TestKeysOfATruncatedLog checks that truncated records are forgotten, even if as many are appended
// afterwards.
func TestKeysOfATruncatedLog(t *testing.T) {
	p := newTopic(t, nil)
	p.put("a", []byte("1"))
	p.put("a", []byte("2"))
	p.put("b", []byte("3"))
	if diff := cmp.Diff(map[string]string{"a": "2", "b": "3"}, p.list()); diff != "" {
		t.Error(diff)
	}
	if _, err := p.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	p.put("c", []byte("4"))
	p.put("d", []byte("5"))
	if diff := cmp.Diff(map[string]string{"a": "1", "c": "4", "d": "5"}, p.list()); diff != "" {
		t.Error(diff)
	}
	if _, err := p.TruncateTo(0); err != nil {
		t.Fatal(err)
	}
	if listed, st := p.list(), p.Status(); len(listed) > 0 || st.Keys > 0 {
		t.Errorf("an empty log has the keys %v, and %d in the status", listed, st.Keys)
	}
}

// TestKeysListedWhileTheyChange checks that keys that exist all the time are listed once, although
// they get new values and the list is resumed.
func TestKeysListedWhileTheyChange(t *testing.T) {
	p := newTopic(t, nil)
	want, got := map[string]int{}, map[string]int{}
	for i := range 500 {
		p.put(fmt.Sprint(i), []byte("old"))
		want[fmt.Sprint(i)] = 1
	}
	p.put("gone", []byte("x"))
	l := p.startList()
	for i := 0; next(t, l); i++ {
		got[string(l.Key())]++
		p.put(fmt.Sprint(i*7%500), []byte("new"))
		p.put("gone", nil)
		p.put(fmt.Sprint("later", i), []byte("y"))
		if _, _, err := p.Find([]byte("gone")); !errors.Is(err, layout.ErrNoRecord) { // the index has read all this
			t.Fatal(err)
		}
		if i%10 == 0 {
			l.Resume(l.Position()) // which changes nothing
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestListWaitsWithoutMemory checks that a list holds no memory while it waits for the index, which
// may be reading a large batch itself.
func TestListWaitsWithoutMemory(t *testing.T) {
	p := newTopic(t, map[string]string{"compression.type": "zstd", "max.message.bytes": "16777216"})
	p.put("k", make([]byte, 5<<20))
	l := p.startList()
	if isStarted, err := l.nextPartition(); !isStarted {
		t.Fatal(err)
	}
	p.Stored[0].mu.Lock()
	other, waiting := batch.Decoder{Budget: p.budget}, make(chan struct{})
	if err := other.Hold(8 << 20); err != nil {
		t.Fatal(err)
	}
	remove := p.budget.OnDemand(sync.OnceFunc(func() { close(waiting) }))
	listed, read := make(chan bool), make(chan error, 1)
	go func() { listed <- next(t, l) }()
	<-waiting // the list waits for memory, and gets it before the reader
	remove()
	other.Trim(0)
	go func() {
		for _, err := range p.Records(0) {
			read <- err
		}
	}()
	select {
	case err := <-read:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("a reader gets no memory while a list waits for the index")
	}
	p.Stored[0].mu.Unlock()
	if !<-listed || string(l.Key()) != "k" {
		t.Errorf("the key %q is listed", l.Key())
	}
}

// TestListAfterDeletedRecords checks that a key is listed if its record in one partition was deleted
// and another partition has a newer one. Find finds that one, too.
func TestListAfterDeletedRecords(t *testing.T) {
	d := testlog.NewDir(t.TempDir(), true)
	budget := NewBudget(1<<20, disk.OS{}, "")
	var topic Stored
	var partitions []*produce.Producer
	for i := range int32(2) {
		p := produce.New(d.Open(t, naming.TopicPartition{Topic: "t", Partition: i}))
		partitions, topic = append(partitions, p), append(topic, NewFollower(p.Log, budget, false))
	}
	k := []byte("k")
	home := produce.PartitionForKey(k, 2)
	for _, i := range []int{home, 1 - home} {
		if _, err := partitions[i].Append(format.ProducerRecord{Key: k, Value: k}); err != nil {
			t.Fatal(err)
		}
	}
	listed := func() int {
		names, err := listAll(t, topic)
		if err != nil {
			t.Error(err)
		}
		return len(names)
	}
	if n := listed(); n != 1 {
		t.Errorf("a key in two partitions is listed %d times", n)
	}
	if _, err := partitions[home].DeleteRecords(partition.HighWatermark); err != nil {
		t.Fatal(err)
	}
	if at, _, err := topic.Find(k); err != nil || at != 1-home {
		t.Errorf("found in partition %d, %v", at, err)
	}
	if n := listed(); n != 1 {
		t.Errorf("a key that was deleted from one of two partitions is listed %d times", n)
	}
}
