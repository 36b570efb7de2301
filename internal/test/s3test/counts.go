package s3test

import (
	"maps"
	"sync"
)

// Kind is the operation of a request.
type Kind string

// The kinds of requests.
const (
	Get        Kind = "get"
	Put        Kind = "put"
	List       Kind = "list"
	Versions   Kind = "versions"
	Delete     Kind = "delete"
	Lock       Kind = "lock"
	LockConfig Kind = "lock-config"
	Lifecycle  Kind = "lifecycle"
	// Other is any other request, such as one for the lock of an object.
	Other Kind = "other"
)

// Request describes a request to a hook.
type Request struct {
	// Number is 1 for the first request after the counts were reset.
	Number int
	Kind   Kind
	// Key is the object's key, or the prefix of a listing. On a server, it begins with the prefix of the backup.
	Key string
}

// Counts says what a bucket was asked.
type Counts struct {
	Requests int
	ByKind   map[Kind]int
	// Uploaded and Downloaded are bytes of objects.
	Uploaded, Downloaded int64
}

type counter struct {
	mu     sync.Mutex
	counts Counts
}

// Counts returns the counts since ResetCounts.
func (c *counter) Counts() Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.counts
	counts.ByKind = maps.Clone(counts.ByKind)
	return counts
}

// ResetCounts begins to count anew.
func (c *counter) ResetCounts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts = Counts{}
}

func (c *counter) begin(kind Kind, key string) Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts.ByKind == nil {
		c.counts.ByKind = map[Kind]int{}
	}
	c.counts.Requests++
	c.counts.ByKind[kind]++
	return Request{Number: c.counts.Requests, Kind: kind, Key: key}
}

func (c *counter) transferred(up, down int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts.Uploaded += up
	c.counts.Downloaded += down
}
