package batch

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"
)

// TestBudgetIsFair checks that a large batch gets its memory although small ones keep
// coming, and that the budget is never exceeded.
func TestBudgetIsFair(t *testing.T) {
	b := NewBudget(10 << 20)
	stop, ended := make(chan struct{}), make(chan struct{})
	const small = 4
	for range small {
		go func() {
			defer func() { ended <- struct{}{} }()
			d := Decoder{Budget: b}
			for {
				select {
				case <-stop:
					return
				default:
				}
				if err := d.Hold(3 << 20); err != nil {
					t.Error(err)
				}
				if used := b.Used(); used > b.Size() {
					t.Errorf("%d bytes are in use", used)
				}
				time.Sleep(time.Millisecond)
				d.Trim(0)
			}
		}()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	large := Decoder{Budget: b, Context: ctx}
	for range 20 {
		if err := large.Hold(10 << 20); err != nil {
			t.Fatal(err)
		}
		large.Trim(0)
	}
	close(stop)
	for range small {
		<-ended
	}
	if used := b.Used(); used != 0 {
		t.Errorf("%d bytes are still in use", used)
	}
}

// TestBudgetWaitEnds checks that a decoder stops waiting when its context is canceled, and
// that the next one gets its turn.
func TestBudgetWaitEnds(t *testing.T) {
	b := NewBudget(10 << 20)
	first := Decoder{Budget: b}
	if err := first.Hold(10 << 20); err != nil {
		t.Fatal(err)
	}
	raw := batchOf(t, CodecZstd, make([]byte, 3<<20))
	ctx, cancel := context.WithCancel(t.Context())
	waiting := Decoder{Budget: b, Context: ctx}
	failed := make(chan error)
	go func() { failed <- waiting.Decode(raw, &Records{}) }()
	cancel()
	var damage *CorruptionError
	if err := <-failed; !errors.Is(err, context.Canceled) || errors.As(err, &damage) {
		t.Errorf("the wait ended with %v", err)
	}
	first.Trim(0)
	next := Decoder{Budget: b}
	if err := next.Decode(raw, &Records{}); err != nil {
		t.Error(err)
	}
	if !next.Holds() {
		t.Error("the budget doesn't include 3 MB")
	}
}

// TestKeptBatchIsReclaimed checks that a batch that took long to decode is kept for some
// time, and that others get its memory afterwards.
func TestKeptBatchIsReclaimed(t *testing.T) {
	b := NewBudget(10 << 20)
	kept := Decoder{Budget: b}
	if err := kept.Decode(batchOf(t, CodecGzip, make([]byte, 6<<20)), &Records{}); err != nil {
		t.Fatal(err)
	}
	early := 0
	remove := b.OnDemand(func() {
		if !kept.Reclaimable() {
			early++
			return
		}
		kept.Trim(0)
	})
	defer remove()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	next := Decoder{Budget: b, Context: ctx}
	if err := next.Hold(8 << 20); err != nil {
		t.Fatalf("%v, after %d tries", err, early)
	}
	if kept.Holds() {
		t.Error("both decoders hold memory that is enough for only one")
	}
}

func batchOf(t testing.TB, codec Codec, value []byte) []byte {
	t.Helper()
	var b Builder
	b.Begin(nil, BuilderOptions{Codec: codec})
	b.AppendValue(0, value)
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// TestSpareHasOneUser checks that a released buffer is reused, but not twice, and that making room doesn't touch it then.
func TestSpareHasOneUser(t *testing.T) {
	const size = 3 << 20
	b := NewBudget(10 << 20)
	buffer := func(d *Decoder, size int) []byte {
		buf, err := d.Buffer(size)
		if err != nil {
			t.Fatal(err)
		}
		return buf
	}
	first, second := Decoder{Budget: b}, Decoder{Budget: b}
	released := buffer(&first, size)
	first.Trim(0)
	reused, other := buffer(&second, size), buffer(&first, size)
	if &reused[0] != &released[0] || &other[0] == &released[0] {
		t.Fatalf("after the release of %p, the buffers are %p and %p", released, reused, other)
	}
	reused[size/2] = 1
	buffer(&first, 7<<20) // needs the room of other
	if reused[size/2] != 1 {
		t.Error("a buffer that is in use was dropped")
	}
}

// TestCompressedBatchInBuffer checks that the bytes of a compressed batch stay while they are decompressed, even if they
// are the decoder's own.
func TestCompressedBatchInBuffer(t *testing.T) {
	value := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(value)
	raw := batchOf(t, CodecGzip, value)
	d := Decoder{Budget: NewBudget(4 << 20)}
	b, err := d.Buffer(len(raw))
	if err != nil {
		t.Fatal(err)
	}
	copy(b, raw)
	var rs Records
	var r Record
	if err := d.Decode(b, &rs); err != nil || !rs.Next(&r) || !bytes.Equal(r.Value, value) {
		t.Errorf("the value has changed: %v", err)
	}
}
