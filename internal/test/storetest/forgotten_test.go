package storetest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// pausedReaders read some records, call a function, and read on. They return at least the later text.
var pausedReaders = map[string]func(t *testing.T, p *logstore.Partition, pause func()) string{
	"cursor": func(t *testing.T, p *logstore.Partition, pause func()) (rest string) {
		c := p.Views.Log.NewCursor(0, p.EndOffset())
		defer c.Close()
		c.Next(func(*batch.Record) {})
		pause()
		for c.Next(func(r *batch.Record) { rest += string(r.Value) + "\n" }) {
		}
		if c.Err != nil {
			t.Error(c.Err)
		}
		return rest
	},
	"view": func(t *testing.T, p *logstore.Partition, pause func()) string {
		r := p.View(format.Values).Open()
		defer r.Close()
		for text := ""; ; {
			b, err := r.Read(int64(len(text)), 3)
			if err != nil {
				t.Fatal(err)
			}
			if len(b.B) == 0 {
				return text
			}
			if text == "" {
				pause()
			}
			text += string(b.B)
			b.Release()
		}
	},
}

// TestForgottenTransaction: a log forgets the aborted transactions that have left it. A slow reader may still have their batches
// in its buffer, and must not take them for committed.
func TestForgottenTransaction(t *testing.T) {
	t.Parallel()
	plain, marker, last := testbatch.Log(t, 0, 5, "p"), testbatch.Marker(t, 6, 1, batch.ControlAbort), testbatch.Log(t, 7, 8, "p")
	changes := map[string]func(*testing.T, *teststore.Broker) error{
		"deleted": func(_ *testing.T, b *teststore.Broker) error { return os.Remove(b.Path(0)) },
		"below the start": func(t *testing.T, b *teststore.Broker) error {
			fixture.WriteFile(t, filepath.Join(b.Dir, layout.LogStartFile), []byte("0\n1\np 0 7\n"))
			return nil
		},
		"cleaned": func(t *testing.T, b *teststore.Broker) error {
			b.Write(8, nil)
			fixture.WriteFile(t, b.Path(0)+layout.SuffixCleaned, slices.Concat(plain, marker, last))
			if err := os.Remove(b.Path(7)); err != nil {
				return err
			}
			return os.Rename(b.Path(0)+layout.SuffixCleaned, b.Path(0))
		},
	}
	for reader, read := range pausedReaders {
		for name, change := range changes {
			t.Run(reader+"/"+name, func(t *testing.T) {
				b := teststore.NewBroker(t, slices.Concat(plain, testbatch.Txn(t, 5, 1, 1), marker))
				b.Write(7, last)
				p := teststore.Partition(t, openStore(t, b.Dir, logstore.Options{ReadOnly: true, Isolation: txn.ReadCommitted}), "p-0")
				log := p.Views.Log
				got := read(t, p, func() {
					old := log.LiveSegments()[0]
					if err := change(t, b); err != nil {
						t.Fatal(err)
					}
					if err := log.Dir.ReadCheckpoints(func(string, error) {}); err != nil {
						t.Fatal(err)
					}
					fixture.Eventually(t, func() bool { return p.Refresh() == nil && log.LiveSegments()[0] != old })
					if _, err := log.StableOffset(); err != nil {
						t.Fatal(err)
					}
				})
				got += teststore.Text(t, p, format.Values)
				if strings.Contains(got, "v5") || strings.Count(got, "p7") != 2 {
					t.Errorf("two reads got %q, want the last record and not the aborted one", got)
				}
			})
		}
	}
}
