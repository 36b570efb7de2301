package fs

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/touch"
	"klogfs/internal/search/topictext"
	"klogfs/internal/source"
)

// events makes inotify events for the views that are open. It polls the ends of their logs, so writers know nothing of it, and
// one event stands for all records since the last.
type events struct {
	can *source.Abilities
	log *slog.Logger
	// child is nil unless the klogfs command has made the mount.
	child *touch.Child
	// calls limits the threads of the child.
	calls chan struct{}

	mu sync.Mutex
	// views is nil if the mount can't make events.
	views map[viewKey]*watchedView
	// isPolling is set while poll runs.
	isPolling bool
	isClosed  bool
	// failure is why the mount can't make events, or the error of the last call.
	failure error
}

// viewKey identifies a view. A group's directory keeps its node when the topic is created again.
type viewKey struct {
	file      kernel.GrowingFile
	partition uint32
}

// watchedView is a view that is open, by any of its nodes.
type watchedView struct {
	path string
	p    source.Partition
	// to is the offset at which its selection ends.
	to int64
	// end is the end of the log at the first open, or at the last event.
	end source.KnownEnd
	// topic is nil unless p is a wholeTopic. Then a goroutine of its own looks at the logs, and stopTopic ends that.
	topic     *topictext.Text
	stopTopic context.CancelFunc
	openFiles int
	// isBusy is set during its events, and for good after that of its deletion.
	isBusy atomic.Bool
}

const (
	eventInterval = 100 * time.Millisecond
	eventCalls    = 16
)

// viewEvents are those of an open file.
type viewEvents struct {
	stop func()
	// repeat makes another event if there was one since the open.
	repeat func()
}

// watchView makes events for a view that a request opens, until they are stopped.
func (m *Mount) watchView(request context.Context, n *viewNode, r viewReader) viewEvents {
	none := viewEvents{func() {}, func() {}}
	if m.events.views == nil {
		return none
	}
	file, ok := m.kernel.Watch(kernel.Of(request))
	if !ok {
		return none
	}
	growths := file.Growths()
	key := viewKey{file, n.p.ID()}
	view := &watchedView{path: n.name, p: n.p, to: n.only.To, topic: textOf(r)}
	if view.topic == nil {
		view.end = m.can.KnownEnd(n.p)
	}
	m.events.add(key, view)
	stop := func() {
		m.events.remove(key)
		file.Unwatch()
	}
	repeat := func() {
		if file.Growths() != growths {
			file.Grown()
		}
	}
	return viewEvents{stop, repeat}
}

func (e *events) add(key viewKey, view *watchedView) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.views[key] == nil {
		e.views[key] = view
		view.watchTopic(key.file)
	}
	e.views[key].openFiles++
	if !e.isPolling {
		e.isPolling = true
		go e.poll()
	}
}

func (e *events) remove(key viewKey) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.views[key].openFiles--
	if e.views[key].openFiles == 0 {
		e.views[key].stopTopic()
		delete(e.views, key)
	}
}

// watchTopic begins to look for new records and partitions, if the view is of a topic.
func (v *watchedView) watchTopic(file kernel.GrowingFile) {
	ctx, stop := context.WithCancel(context.Background())
	v.stopTopic = stop
	if v.topic != nil {
		go v.topic.Watch(ctx, file.Grown)
	}
}

// poll runs while views are open.
func (e *events) poll() {
	for {
		time.Sleep(eventInterval)
		views := e.viewsOrStop()
		if len(views) == 0 {
			return
		}
		e.can.PollEnds(growingPartitions(views))
		for key, view := range views {
			e.check(key.file, view)
		}
	}
}

// check starts the events that a view needs.
func (e *events) check(file kernel.GrowingFile, view *watchedView) {
	if view.p.Deleted() {
		e.start(view, func() (isLast bool, err error) { return true, file.NotifyDeletion() })
		return
	}
	if view.canGrow() && view.advance(e.can.KnownEnd(view.p)) {
		file.Grown()
	}
	if file.IsDue() {
		e.start(view, func() (isLast bool, err error) { return false, file.Notify(view.path) })
	}
}

// viewsOrStop returns the open views. If there are none, poll must end.
func (e *events) viewsOrStop() map[viewKey]*watchedView {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.isPolling = len(e.views) > 0 && !e.isClosed
	if !e.isPolling {
		return nil
	}
	return maps.Clone(e.views)
}

// growingPartitions returns the partitions whose views can grow, sorted by topic.
func growingPartitions(views map[viewKey]*watchedView) []source.Partition {
	byID := map[uint32]source.Partition{}
	for _, view := range views {
		if view.canGrow() && !view.p.Deleted() {
			byID[view.p.ID()] = view.p
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b source.Partition) int {
		return cmp.Compare(a.TopicPartition().Topic, b.TopicPartition().Topic)
	})
}

// canGrow reports whether poll must look at the view's partition.
func (v *watchedView) canGrow() bool { return v.topic == nil && v.end.Offset < v.to }

// advance notes the end of the log, and reports whether it has changed.
func (v *watchedView) advance(end source.KnownEnd) bool {
	changed := end != v.end
	v.end = end
	return changed
}

// start calls notify in the background, unless the view is busy. After a failure, the next check tries again.
func (e *events) start(view *watchedView, notify func() (isLast bool, err error)) {
	const afterFailure = 3 * eventInterval
	if view.isBusy.Swap(true) {
		return
	}
	go func() {
		e.calls <- struct{}{}
		isLast, err := notify()
		<-e.calls
		e.report(err)
		if err != nil {
			time.Sleep(afterFailure)
		}
		view.isBusy.Store(isLast && err == nil)
	}()
}

// report notes the result of a call, and logs the first of several failures.
func (e *events) report(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil && e.failure == nil && !e.isClosed {
		e.log.Warn("inotify event not made; trying again", slog.Any("cause", err))
	}
	e.failure = err
}

// whyNone returns nil if new records make events.
func (e *events) whyNone() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failure
}

// close ends the events and the child.
func (e *events) close() {
	e.mu.Lock()
	e.isClosed = true
	e.mu.Unlock()
	if e.child != nil {
		e.child.Close()
	}
}
