package load

import "sync"

// oneAtATime makes the functions that report safe for concurrent use.
func oneAtATime(opts *Options) {
	var mu sync.Mutex
	warn := opts.Warn
	badLine := opts.BadLine
	opts.Warn = func(message string) {
		mu.Lock()
		defer mu.Unlock()
		warn(message)
	}
	opts.BadLine = func(err error) {
		mu.Lock()
		defer mu.Unlock()
		badLine(err)
	}
}
