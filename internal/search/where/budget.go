package where

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"runtime"
	"time"
)

// The limits for one record. They grow with its size in bytes.
const (
	leastSteps, stepsPerByte   = 100_000_000, 500
	leastTime, timePerByte     = 10 * time.Second, 10 * time.Microsecond
	leastMemory, memoryPerByte = 64 << 20, 32
	// leastBits limits integers, whose arithmetic takes more than linear time.
	leastBits, bitsPerByte = 1 << 16, 8
	// mostDepth limits values that are walked by recursion.
	mostDepth = 10_000
)

// stepsPerLook is the most steps between two looks at the clock. A few more could double a value too often.
const stepsPerLook = 32

// A budget stops the test of a record that takes too many steps, or too much time or memory.
//
// It is the context of gojq's machine, which calls Done before each instruction. No expression can catch that error. Steps
// are the same on all machines. Time matters only if single steps are slow, and is that of the processor.
type budget struct {
	context.Context
	shared *sharedBudget
	size   int64
	// err is why the test must end, or nil.
	err error
	// lacksMemory is set if that is the size of the heap.
	lacksMemory bool

	// countdown is how many steps of the interval are left before the next look.
	countdown, interval int
	steps               int64
	// replaced is the bytes that have replaced matches in strings.
	replaced int64
	// isBrief ends the test at the next look.
	isBrief bool
	usage   usage
}

// begin begins the test of a record with a size.
func (b *budget) begin(ctx context.Context, size int) {
	b.Context = ctx
	b.size = int64(size)
	b.err = nil
	b.steps = 0
	b.replaced = 0
	b.interval = stepsPerLook
	b.countdown = stepsPerLook
	if b.size > b.shared.largest.Load() {
		b.shared.largest.Store(b.size)
	}
}

var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Done implements context.Context.
func (b *budget) Done() <-chan struct{} {
	if b.step() {
		return nil
	}
	return closed
}

// Err implements context.Context.
func (b *budget) Err() error { return b.err }

// step counts a step, and reports whether the test may go on.
func (b *budget) step() bool {
	b.countdown--
	return b.countdown > 0 || b.look()
}

// stepAt is like step for a part of a value at a depth.
func (b *budget) stepAt(depth int) bool {
	if depth > mostDepth {
		b.stop("it has made a value that is nested more than %d levels deep", mostDepth)
	}
	return b.step()
}

var errBrief = errors.New("the steps are used up")

func (b *budget) look() bool {
	if b.err == nil && b.isBrief {
		b.err = errBrief
	}
	if b.err != nil {
		return false
	}
	isSlow, isDue := b.usage.tick(b.steps == 0)
	b.steps += int64(b.interval)
	b.interval = min(b.interval+1, stepsPerLook)
	if isSlow { // the values may be large
		b.interval = 1
	}
	b.countdown = b.interval
	if most := b.shared.steps + stepsPerByte*b.size; b.steps > most {
		b.stop("it has no result after %d million steps", most/1e6)
	} else if isDue {
		b.checkUsage()
	}
	return b.err == nil
}

func (b *budget) checkUsage() {
	b.err = cmp.Or(b.Context.Err(), b.shared.err())
	if b.err != nil {
		b.countdown = 0
		return
	}
	if most := b.shared.time + timePerByte*time.Duration(b.size); b.usage.busy() > most {
		b.stop("it has no result after %d seconds", most/time.Second)
	}
	if most := b.mostMemory(); b.usage.hasGrownBy(most) {
		b.lacksMemory = true
		b.stop("it needs more than %d MiB of memory", most>>20)
	}
}

func (b *budget) mostMemory() int64 {
	return leastMemory + memoryPerByte*b.shared.largest.Load()*int64(runtime.GOMAXPROCS(0))
}

// mostSize limits a value that is made in one step. As an array of characters, it needs many times as much.
func (b *budget) mostSize() int64 { return (leastMemory + memoryPerByte*b.size) / 2 }

// checkSize is called before a value with about this many bytes is made.
func (b *budget) checkSize(size float64) {
	if size > float64(b.mostSize()) {
		b.stop("it would make a value of more than %d MiB", b.mostSize()>>20)
	}
}

func (b *budget) checkDigits(n *big.Int) {
	if most := leastBits + bitsPerByte*b.size; int64(n.BitLen()) > most {
		b.stop("it has made a number of more than %d bits", most)
	}
}

func (b *budget) stop(reason string, limit any) {
	if b.err == nil {
		b.err = fmt.Errorf("%w, because "+reason+": give each loop and recursion an end, and keep values small", ErrEndless, limit)
	}
	b.countdown = 0
}
