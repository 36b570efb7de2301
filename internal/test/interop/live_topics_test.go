package interop

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/fixture"
)

// shortLived is the prefix of the topics that createAndDeleteTopics creates.
const shortLived = "short-lived-"

// logStart returns the log start offset that the broker reports.
func (l *live) logStart(topic string) (int64, error) {
	starts, err := l.admin.ListStartOffsets(context.Background(), topic)
	if err != nil {
		return 0, err
	}
	start, ok := starts.Lookup(topic, 0)
	if !ok {
		return 0, fmt.Errorf("the broker has no %s", topic)
	}
	return start.Offset, start.Err
}

// deleteRecords repeatedly deletes records of topic trimmed, and waits until the mounts have the
// new log start offset.
func (l *live) deleteRecords(ctx context.Context, t *testing.T) {
	s := l.streams["trimmed"]
	for last := int64(0); ctx.Err() == nil && !t.Failed(); {
		acked := s.acked.Load()
		if acked < last+1000 {
			time.Sleep(pollInterval)
			continue
		}
		last = acked
		at := acked - 400
		var offsets kadm.Offsets
		offsets.AddOffset("trimmed", 0, at, -1)
		deleted, err := l.admin.DeleteRecords(context.Background(), offsets)
		if err := errors.Join(err, deleted.Error()); err != nil {
			t.Errorf("delete records: %v", err)
			return
		}
		for isolation, m := range l.mounts {
			l.eventually(t, "the log start offset of the "+isolation+" mount", func() error {
				status, err := readStatus(m, "trimmed-0")
				if err == nil && status.LogStartOffset < at {
					err = fmt.Errorf("log start offset %d, want %d", status.LogStartOffset, at)
				}
				return err
			})
		}
	}
}

// isGone reports whether an error means that a file no longer exists.
func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESTALE) }

// createAndDeleteTopics repeatedly creates and deletes a topic, and waits until the mounts show
// the change. It uses each name twice, so that a new topic can have the name of a deleted one.
func (l *live) createAndDeleteTopics(ctx context.Context, t *testing.T) {
	for i := 0; ctx.Err() == nil && !t.Failed(); i++ {
		name := fmt.Sprint(shortLived, i/2)
		s := &stream{name: fmt.Sprintf("%s.%d", name, i), topic: name}
		if !l.createTopic(t, name, nil) {
			return
		}
		l.waitForTopic(t, name)
		// A new client has no metadata of a deleted topic with the same name.
		c := tryNewClient(t, l.b.Addr())
		if c == nil {
			return
		}
		_, err := s.send(context.Background(), c, 10)
		c.Close()
		if err != nil {
			t.Error(err)
			return
		}
		l.eventuallyAll(t, "a new topic's records", func(m *mount) error {
			got, err := os.ReadFile(m.path(name+"-0", "values"))
			if want := s.text(0, 10); err == nil && string(got) != string(want) {
				err = fmt.Errorf("values are %.200q, want %.200q", got, want)
			}
			return err
		})
		deleted, err := l.admin.DeleteTopic(context.Background(), name)
		if err := errors.Join(err, deleted.Err); err != nil {
			t.Errorf("delete %s: %v", name, err)
			return
		}
		l.eventuallyAll(t, "the deletion of a topic", func(m *mount) error {
			got, err := os.ReadFile(m.path(name+"-0", "values"))
			if want := s.text(0, 10); err == nil && string(got) != string(want) {
				t.Errorf("values of a topic that is being deleted are %.200q", got)
			}
			if !isGone(err) {
				return errors.Join(errors.New("it still exists"), err)
			}
			return nil
		})
	}
}

// waitForTopic waits until the mounts show a new topic. The broker has created it in the metadata of the
// cluster, but perhaps not yet in its log directory.
func (l *live) waitForTopic(t *testing.T, name string) {
	l.eventuallyAll(t, "a new topic", func(m *mount) error {
		_, err := os.Stat(m.path(name+"-0", "values"))
		return err
	})
}

// eventuallyAll waits until a condition is true for each mount.
func (l *live) eventuallyAll(t *testing.T, what string, condition func(*mount) error) {
	for _, m := range l.mounts {
		l.eventually(t, what, func() error { return condition(m) })
	}
}

// eventually waits until condition returns nil. Any goroutine can call it.
func (l *live) eventually(t *testing.T, what string, condition func() error) {
	begun := time.Now()
	if err := fixture.Wait(condition); err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	l.delays.add(what, time.Since(begun))
}

// delays has the longest wait for each kind of change.
type delays struct {
	mu      sync.Mutex
	longest map[string]time.Duration
}

func (d *delays) add(what string, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.longest == nil {
		d.longest = map[string]time.Duration{}
	}
	d.longest[what] = max(d.longest[what], took)
}

func (d *delays) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return fmt.Sprint(d.longest)
}
