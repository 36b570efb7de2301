package load

import "sync"

// oneAtATime makes the functions that report safe for concurrent use.
func oneAtATime(opts *Options) {
	var mu sync.Mutex
	opts.Warn = locked(&mu, opts.Warn)
	opts.Note = locked(&mu, opts.Note)
	opts.BadLine = locked(&mu, opts.BadLine)
}

func locked[T any](mu *sync.Mutex, report func(T)) func(T) {
	return func(message T) {
		mu.Lock()
		defer mu.Unlock()
		report(message)
	}
}
