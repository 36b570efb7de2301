package remote

import (
	"sync"
	"time"
)

// denials remembers for up to a minute which requests were denied. Brokers log each denial, so a request that is made
// again and again must pause. It is safe for concurrent use.
type denials struct {
	mu     sync.Mutex
	first  time.Time
	errors map[string]error // by the name of the resource
}

func (d *denials) add(name string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.expired() {
		d.first, d.errors = time.Now(), map[string]error{}
	}
	d.errors[name] = err
}

// get returns the error of a recent denial, or nil.
func (d *denials) get(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.expired() {
		return nil
	}
	return d.errors[name]
}

func (d *denials) expired() bool { return time.Since(d.first) >= time.Minute }
