package mirror

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"
)

// gate lets a snapshot wait for a moment at which no change of the files is under way. Each change is between Lock and
// Unlock, and any number of them run at once. A change must not begin another one, ask the cluster, or wait for
// Mirror.truncating or poller.writing.
//
// It isn't a sync.RWMutex, because the clock of testing/synctest stands still while a goroutine waits for a mutex.
type gate struct{ inside *semaphore.Weighted }

const wholeGate = math.MaxInt64

func newGate() gate { return gate{semaphore.NewWeighted(wholeGate)} }

// Lock begins a change.
func (g gate) Lock() { _ = g.inside.Acquire(context.Background(), 1) } // it fails only if its context ends

// Unlock ends a change.
func (g gate) Unlock() { g.inside.Release(1) }

// pass calls a function that changes files.
func (g gate) pass(change func() error) error {
	g.Lock()
	defer g.Unlock()
	return change()
}

// close waits until all changes have ended, and lets none begin until open.
func (g gate) close() { _ = g.inside.Acquire(context.Background(), wholeGate) }

func (g gate) open() { g.inside.Release(wholeGate) }
