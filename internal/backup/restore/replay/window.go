package replay

import (
	"context"
	"slices"

	"klogfs/internal/kafka/cluster"
)

// A window sends some partitions of one leader in rounds, of which several are in flight.
type window struct {
	*sender
	own    share
	reader backReader
	// roundBytes is about the size of a round. No round begins that would bring those in flight over mostBytes, except for a second one.
	roundBytes, mostBytes int
	// queue has the partitions that aren't completely packed, and flights the rounds in flight, oldest first.
	queue   []*position
	flights []round
}

// A round is some loads, and the packer that has their bytes.
type round struct {
	loads  []load
	packer *packer
}

// newWindow returns a window that sends at least some bytes in each round trip.
func (s *sender) newWindow(own share, bytes int, reader backReader) *window {
	w := &window{sender: s, own: own, reader: reader, roundBytes: max(bytes/3, 1), mostBytes: 2 * bytes}
	for _, p := range own.parts {
		known := p.producer.WasJustKnown(p.leader)
		w.queue = append(w.queue, &position{p: p, next: p.Mark.Next, epoch: p.Mark.Epoch, sequence: p.Mark.Sequence, known: known})
	}
	return w
}

// sendAll goes on until the partitions are complete or have failed. Nothing is in flight when it returns.
func (w *window) sendAll(ctx context.Context) {
	for {
		if w.hasRoom() && ctx.Err() == nil && w.beginRound(ctx) {
			continue
		}
		if len(w.flights) == 0 {
			return
		}
		w.endRound(ctx)
	}
}

func (w *window) hasRoom() bool {
	const mostRounds = 4 // each has a buffer, however little it holds
	bytes := w.roundBytes
	for _, r := range w.flights {
		bytes += len(r.packer.buf)
	}
	return len(w.flights) < 2 || len(w.flights) < mostRounds && bytes <= w.mostBytes
}

// beginRound packs and sends the next round, and reports whether there was one.
func (w *window) beginRound(ctx context.Context) bool {
	w.queue = slices.DeleteFunc(w.queue, func(at *position) bool { return at.done || at.p.inDoubt })
	if !slices.ContainsFunc(w.queue, (*position).isReady) || w.own.isOver() {
		return false
	}
	k := w.packers.Get().(*packer)
	loads, err := k.packRound(ctx, w.queue, w.roundBytes)
	if err != nil {
		w.own.fail(loads[len(loads)-1].p, err)
		w.queue = nil
		return false
	}
	w.send(ctx, loads)
	w.flights = append(w.flights, round{loads, k})
	return true
}

// send begins to send the loads that have batches.
func (w *window) send(ctx context.Context, loads []load) {
	var appends []cluster.Append
	var sent []*load
	for i := range loads {
		l := &loads[i]
		a := cluster.Append{Replica: &l.p.leader, After: l.newest}
		for _, parcel := range l.parcels {
			a.Batches = append(a.Batches, parcel.bytes)
		}
		if len(a.Batches) > 0 {
			appends = append(appends, a)
			sent = append(sent, l)
		}
	}
	if len(appends) == 0 {
		return
	}
	for i, sendings := range w.Cluster.SendMany(ctx, appends) {
		sent[i].sendings = sendings
		sent[i].newest = sendings[len(sendings)-1]
	}
}

// endRound waits for the oldest round, and moves the marks.
func (w *window) endRound(ctx context.Context) {
	oldest := w.flights[0]
	w.flights = slices.Delete(w.flights, 0, 1)
	var stored []span
	for i := range oldest.loads {
		if s, ok := w.endLoad(&oldest.loads[i]); ok {
			stored = append(stored, s)
			w.stopForRival(ctx, s.p)
		}
	}
	bytes := len(oldest.packer.buf)
	w.packers.Put(oldest.packer)
	if len(stored) > 0 {
		w.reader.add(stored)
		w.sendLimit.Wait(ctx, bytes, w.progress)
	}
}

// stopForRival ends the restore early if another one doubles its records. verify looks at the later suspects.
func (w *window) stopForRival(ctx context.Context, p *partition) {
	err := w.refuseRival(ctx, p, p.check.suspects.take(true))
	if err != nil {
		w.own.fail(p, err)
	}
}

// endLoad waits for a load, and returns its place in the log if it has batches that were stored.
func (w *window) endLoad(l *load) (_ span, stored bool) {
	p := l.p
	results := make([]cluster.Produced, len(l.sendings))
	bytes := 0
	for i, sending := range l.sendings {
		results[i] = sending.Wait()
		bytes += len(l.parcels[i].bytes)
		if sending == l.newest {
			l.newest = nil
		}
	}
	if p.inDoubt { // an earlier load has failed, so the log must tell
		return span{}, false
	}
	if err := w.confirm(l, results); err != nil {
		p.inDoubt = true
		p.producer.Failed()
		w.own.fail(p, err)
		return span{}, false
	}
	if len(results) == 0 {
		return span{}, false
	}
	l.known = true
	return span{p: p, from: results[0].Offset, to: p.Mark.Offset, bytes: bytes}, true
}
