package produce

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// blockWrites blocks writes to logs. It returns a channel that is closed at the first one, and a
// function that ends the blocking.
func blockWrites(d *memdisk.Disk) (began <-chan struct{}, unblock func()) {
	first, wait := make(chan struct{}), make(chan struct{})
	once := sync.OnceFunc(func() { close(first) })
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "WriteAt" && strings.HasSuffix(op.Path, layout.SuffixLog) {
			once()
			<-wait
		}
		return nil
	})
	return first, func() { close(wait) }
}

// Lines that arrive during another append become one batch, and each writer gets its result when its
// line is stored. A writer with an invalid line gets an error, and the others don't.
func TestBatchesGrowWithLoad(t *testing.T) {
	for _, invalid := range []bool{false, true} {
		p, d := newProducer(t, nil)
		began, unblock := blockWrites(d)
		const writers = 40
		errs := make([]error, writers)
		var wg sync.WaitGroup
		write := func(i int) {
			line := fmt.Sprintf("k\t%02d\n", i)
			if invalid && i == 7 {
				line = "no tab\n"
			}
			w := NewLineWriter(p, format.TSV)
			_, err1 := w.Write([]byte(line[:2])) // the line begins in an earlier request
			_, err2 := w.Write([]byte(line[2:]))
			errs[i] = errors.Join(err1, err2)
		}
		wg.Go(func() { write(0) })
		<-began
		for i := range writers - 1 {
			wg.Go(func() { write(i + 1) })
		}
		g := &p.gatherings[format.TSV]
		fixture.Eventually(t, func() bool { // the other lines wait together
			g.mu.Lock()
			defer g.mu.Unlock()
			return g.waiting != nil && strings.Count(string(g.waiting.text), "\n") == writers-1
		})
		unblock()
		wg.Wait()
		want := writers
		if invalid {
			want--
			if !errors.Is(errs[7], format.ErrInvalidLine) {
				t.Errorf("the invalid line: %v", errs[7])
			}
			errs[7] = nil
		}
		if err := errors.Join(errs...); err != nil {
			t.Error(err)
		}
		lines := strings.Split(strings.TrimSpace(text(t, p, format.TSV)), "\n")
		slices.Sort(lines)
		if len(slices.Compact(lines)) != want || p.EndOffset() != int64(want) {
			t.Errorf("%d records, %d of them different, want %d", p.EndOffset(), len(lines), want)
		}
		if n := countBatches(p); !invalid && n != 2 {
			t.Errorf("%d batches, want one for the first line and one for all others", n)
		}
	}
}

func countBatches(p *Producer) (n int) {
	w := p.Segments()[0].Walk(0)
	defer w.Close()
	for w.Next() {
		n++
	}
	return n
}
