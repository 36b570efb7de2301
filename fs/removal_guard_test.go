package fs

import (
	"context"
	"log/slog"
	"math"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

func requestOf(thread int) context.Context {
	return &fuse.Context{Caller: fuse.Caller{Pid: uint32(thread)}}
}

// guardedDir returns a directory in which a thread was just refused a removal.
func guardedDir(thread int) *dirNode {
	n := &dirNode{node: node{m: &Mount{store: writableStore{}, log: slog.New(slog.DiscardHandler)}}}
	n.Unlink(requestOf(thread), "config")
	return n
}

type writableStore struct{ Store }

func (writableStore) Writable() bool { return true }

func checkRefused(t *testing.T, n *dirNode, thread int, want bool) {
	t.Helper()
	if errno := n.checkGuard(requestOf(thread)); (errno == syscall.EPERM) != want {
		t.Errorf("thread %d got %v, want a refusal: %t", thread, errno, want)
	}
}

// TestGuardEnds: each try prolongs the guard, and ten seconds without one end it.
func TestGuardEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := guardedDir(os.Getpid())
		for range 3 {
			<-time.After(9 * time.Second)
			checkRefused(t, n, os.Getpid(), true)
		}
		<-time.After(10 * time.Second)
		checkRefused(t, n, os.Getpid(), false)
	})
}

// TestGuardOutlastsSlowListing: a walk that has waited a minute for a listing is still refused. Quick listings prolong nothing.
func TestGuardOutlastsSlowListing(t *testing.T) {
	for took, want := range map[time.Duration]bool{time.Minute: true, time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			n := guardedDir(os.Getpid())
			<-time.After(9 * time.Second)
			release := n.m.guard.hold(requestOf(os.Getpid()))
			<-time.After(took)
			release()
			<-time.After(2 * time.Second)
			checkRefused(t, n, os.Getpid(), want)
		})
	}
}

// TestGuardIsForAProcess: it covers all of its threads, and no other process. Hidden callers count as one.
func TestGuardIsForAProcess(t *testing.T) {
	const hidden, otherHidden = 0, math.MaxInt32
	n := guardedDir(os.Getpid())
	for _, thread := range caller.ID(os.Getpid()).Threads() {
		checkRefused(t, n, int(thread), true)
	}
	checkRefused(t, n, os.Getppid(), false)
	checkRefused(t, n, hidden, false)
	n = guardedDir(hidden)
	checkRefused(t, n, otherHidden, true)
	checkRefused(t, n, os.Getpid(), false)
}
