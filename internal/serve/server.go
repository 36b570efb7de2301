// Package serve answers Kafka's clients from a source. It is one node, which leads every partition and coordinates every group and transaction.
//
// One goroutine for each connection reads a request, answers it, and then reads the next one. Only a Produce with
// acks=all is answered later, after its sync. apis.go lists the requests.
// Package kmsg encodes all responses except that of Fetch, whose batches go from the page cache to the socket.
package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/serve/group"
	"klogfs/internal/serve/group/journal"
	"klogfs/internal/serve/sasl"
	"klogfs/internal/serve/transactions"
	"klogfs/internal/source"
)

// Options configure a server.
type Options struct {
	// Listeners has at least one element. They share all other options, and the limits.
	Listeners []Listener
	// Registry is nil unless the server also answers a schema registry's clients.
	Registry *Registry
	// TLS is nil without encryption, and Users without a login.
	TLS   *tls.Config
	Users *sasl.Users
	// OwnerOnly admits only the clients that run as this process's user or as root. All listeners must be on loopback addresses.
	OwnerOnly bool
	// AllowDelete lets clients delete topics, records and groups, also by a setting.
	AllowDelete bool
	// AnyReplicationFactor takes a replication factor above 1 as 1, for applications that have one built in.
	AnyReplicationFactor bool
	Limits
	Log *slog.Logger
}

// Limits bound what clients can take. All must be above 0.
type Limits struct {
	// Connections is how many connections can be open.
	Connections int
	// RequestBytes is the size of the largest request.
	RequestBytes int64
	// Memory is how many bytes all large requests and responses take together. Decoded, one request may take half of them.
	Memory int64
	// Idle is how long a connection stays open without a request.
	Idle time.Duration
}

// DefaultLimits has a broker's defaults for the size of requests and the idle time.
var DefaultLimits = Limits{Connections: 10_000, RequestBytes: 100 << 20, Memory: 256 << 20, Idle: 10 * time.Minute}

// nodeID is the ID of the only broker.
const nodeID = 1

// Server answers Kafka's clients.
type Server struct {
	Options
	source source.Stored
	// writer, transactions and journal are nil if clients can only read.
	writer       source.StoredWriter
	transactions *transactions.Coordinator
	journal      *journal.Journal
	groups       *group.Coordinator
	memory       memory
	counted      counters
	started      time.Time
	// isTemporary is set for a store that ends with the process, and so needs no syncs.
	isTemporary bool
	// listing has an element for each request whose response grows with the number of partitions.
	listing turns
	// syncing has an element for each append or sync that has a goroutine of its own.
	syncing turns
	// searching has an element for each lookup of a time, and hashing for each step of a login.
	searching, hashing turns
	// holding has an element for each segment that a response keeps open.
	holding turns

	mu    sync.Mutex
	conns map[*conn]struct{}
}

// New returns a server for a source. For a store, it starts the transaction coordinator, which runs until the source is closed.
func New(from source.Stored, opts Options) *Server {
	s := &Server{
		Options: opts, source: from, writer: from.Writer(), memory: memory{limit: opts.Memory}, started: time.Now(),
		listing: make(chan struct{}, 2*runtime.GOMAXPROCS(0)), syncing: make(chan struct{}, 256), conns: map[*conn]struct{}{},
	}
	s.searching = make(turns, 8*runtime.GOMAXPROCS(0))
	s.hashing = make(turns, runtime.GOMAXPROCS(0))
	s.holding = make(turns, min(mostHeld, opts.Connections)) // the limit of open files may have lowered that number
	if s.writer != nil {
		store, d := s.writer.Opened()
		s.isTemporary = system.IsExpendable(d)
		s.transactions = transactions.Start(d, store, opts.Log)
		s.writer.BeforeClose(s.transactions.Close)
		s.journal = journal.New(store, opts.Log)
		s.writer.BeforeClose(s.journal.Close)
	}
	s.groups = group.New(opts.Log, s.journal, from.Properties(), func() *source.Catalog { return from.Catalog(false) })
	return s
}

// Ready waits until the logs are open, and the transactions of an earlier process are known.
func (s *Server) Ready(ctx context.Context) error {
	if s.transactions != nil {
		return s.transactions.Await(ctx)
	}
	return s.source.Ready(ctx)
}

// Serve accepts connections from when the source is ready until the context ends. Then it closes them and the listeners,
// and waits for their requests.
func (s *Server) Serve(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, l := range s.Listeners {
		context.AfterFunc(ctx, func() { _ = l.Close() }) // nothing was written
	}
	if err := s.Ready(ctx); err != nil {
		s.Log.Debug("stopped before the logs were open", slog.Any("cause", err))
		return
	}
	var accepting sync.WaitGroup
	for _, l := range s.Listeners {
		accepting.Go(func() { s.accept(ctx, l) })
	}
	if s.Registry != nil {
		accepting.Go(func() { s.serveRegistry(ctx) })
	}
	accepting.Wait()
}

// accept serves the connections of a listener until it is closed, and they have ended.
func (s *Server) accept(ctx context.Context, l Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	clients := s.clientListener(l)
	for {
		client, err := clients.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.Log.Error("can't accept a connection", slog.Any("cause", err))
			_ = timelimit.Sleep(ctx, 100*time.Millisecond) // the next call notices the end
			continue
		}
		c := newConn(ctx, s, client.(*net.TCPConn))
		c.Advertised = l.Advertised
		if !s.admit(c) {
			c.end(errTooMany)
			continue
		}
		running.Go(func() {
			defer s.forget(c)
			c.end(c.serve())
		})
	}
}

// admit adds a connection. At the limit, it closes the oldest one that hasn't begun to work, so that silent clients can't
// keep others out. If all are working, it returns false.
func (s *Server) admit(c *conn) bool {
	s.counted.accepted.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.Connections {
		var oldest *conn
		for other := range s.conns {
			if !other.working.Load() && (oldest == nil || other.opened.Before(oldest.opened)) {
				oldest = other
			}
		}
		if oldest == nil {
			return false
		}
		delete(s.conns, oldest)
		oldest.cancel(errTooMany)
	}
	s.conns[c] = struct{}{}
	c.client.Holder = s.groups.NewHolder()
	return true
}

func (s *Server) forget(c *conn) {
	c.client.Holder.Close()
	s.memory.release(c, 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}
