package load

import "cmp"

// syncBytes is how many bytes of lines are stored between two syncs.
const syncBytes = 16 << 20

// syncer syncs a topic while more is stored, so that the last sync has little left to do.
type syncer struct {
	sync     func() error
	unsynced int
	// running gets the result of the sync in the background. It is nil while no sync runs.
	running chan error
	// err is the first error. A later sync may succeed although records were lost.
	err error
}

// stored notes that size more bytes were stored.
func (s *syncer) stored(size int) {
	if s.unsynced += size; s.unsynced < syncBytes || s.running != nil && len(s.running) == 0 {
		return
	}
	s.wait()
	result := make(chan error, 1)
	s.running, s.unsynced = result, 0
	go func() { result <- s.sync() }()
}

func (s *syncer) wait() {
	if s.running != nil {
		s.err, s.running = cmp.Or(s.err, <-s.running), nil
	}
}

// finish makes all records durable.
func (s *syncer) finish() error {
	s.wait()
	return cmp.Or(s.err, s.sync())
}
