package serve

import (
	"context"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/metric"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/tree"
)

// counters count what has happened since the start.
type counters struct {
	accepted, sent                  atomic.Int64
	producedRecords, refusedBatches atomic.Int64
	requests                        [kmsg.MaxKey + 1]atomic.Int64

	mu sync.Mutex
	// closed counts the connections that the server has closed, by the label of the reason.
	closed  map[string]int64
	fetched map[naming.TopicPartition]activity.Traffic
	records int64 // the sum of those in fetched
}

func (c *counters) close(reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed == nil {
		c.closed = map[string]int64{}
	}
	c.closed[reason]++
}

type partitionTraffic struct {
	tp naming.TopicPartition
	activity.Traffic
}

func traffic(all []fetched) (sent []partitionTraffic) {
	for i := range all {
		if f := &all[i]; f.Size() > 0 {
			sent = append(sent, partitionTraffic{f.tp, activity.Traffic{Records: f.Next - f.from, Bytes: f.Size()}})
		}
	}
	return sent
}

func (c *counters) addFetched(sent []partitionTraffic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fetched == nil {
		c.fetched = map[naming.TopicPartition]activity.Traffic{}
	}
	for _, t := range sent {
		old := c.fetched[t.tp]
		c.fetched[t.tp] = activity.Traffic{Records: old.Records + t.Records, Bytes: old.Bytes + t.Bytes}
		c.records += t.Records
	}
}

// Status is the content of status.json.
type Status struct {
	PID     int       `json:"pid"`
	Updated time.Time `json:"updated"`
	// Address and Protocol are what clients need.
	Address  string `json:"address"`
	Protocol string `json:"securityProtocol"`
	// Addresses has the advertised address of each listener. Address is the first.
	Addresses []string `json:"addresses"`
	// Registry is the URL of --registry-listen.
	Registry string `json:"registry,omitzero"`
	source.StoredInfo
	// Writable is set if clients can produce.
	Writable   bool `json:"writable"`
	Topics     int  `json:"topics"`
	Partitions int  `json:"partitions"`
	// Leaderless lists the partitions that the disks lack, or that can't be read.
	Leaderless []string `json:"leaderless"`
	// Offline has those of them that can't be read.
	Offline []string `json:"offline,omitzero"`
	// DiskFull lists the log directories whose disks have no room for records.
	DiskFull []string `json:"diskFull,omitzero"`
	// CleanupWaits is as in the status of a mount.
	CleanupWaits *tree.CleanupWaits `json:"cleanupWaits,omitzero"`
	// CorruptBatches is the number of damaged batches that were found since the start.
	CorruptBatches int `json:"corruptBatches"`
	activity.Endpoint
}

// Status returns the state of the server. It reads no log.
func (s *Server) Status() Status {
	topics := s.source.Catalog(false).Topics
	st := Status{
		PID: os.Getpid(), Updated: time.Now(), Address: s.Address(), Protocol: s.Protocol(), StoredInfo: s.source.Info(),
		Writable: s.writer != nil, Topics: len(topics), Leaderless: []string{}, DiskFull: s.fullDirs(), Endpoint: s.endpoint(),
	}
	st.Addresses = s.Addresses()
	st.Registry = s.RegistryURL()
	if s.writer != nil {
		store, _ := s.writer.Opened()
		st.CleanupWaits = tree.CleanupWaitsOf(store.WaitingTopics())
	}
	for _, t := range topics {
		st.Partitions += len(t.Logs)
		for i, log := range t.Logs {
			usage := source.LogUsage{Offline: true}
			if log != nil {
				usage = log.Usage()
			}
			if st.CorruptBatches += usage.CorruptBatches; usage.Offline {
				name := naming.TopicPartition{Topic: t.Name, Partition: int32(i)}.String()
				if st.Leaderless = append(st.Leaderless, name); log != nil {
					st.Offline = append(st.Offline, name)
				}
			}
		}
	}
	return st
}

// fullDirs returns the log directories that have no room for the clients' records.
func (s *Server) fullDirs() (paths []string) {
	if s.writer == nil {
		return nil
	}
	for _, dir := range s.writer.Usage() {
		if dir.Full {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

func (s *Server) endpoint() activity.Endpoint {
	s.mu.Lock()
	e := activity.Endpoint{Connections: len(s.conns), SentBytes: s.counted.sent.Load(), Groups: []activity.Group{}, Started: s.started}
	s.mu.Unlock()
	for _, g := range s.groups.ListLoaded() {
		e.Groups = append(e.Groups, activity.Group{Name: g.Name, State: g.State, Generation: g.Generation, Members: g.Members})
	}
	return e
}

// Listening implements source.Endpoint.
func (s *Server) Listening() *tree.Listening {
	return &tree.Listening{Address: s.Address(), Addresses: s.Addresses(), Registry: s.RegistryURL(), Protocol: s.Protocol(), Endpoint: s.endpoint()}
}

// GroupState implements source.Abilities.GroupState.
func (s *Server) GroupState(_ context.Context, group string) (state string, members int, err error) {
	g := s.groups.Summarize(group)
	return g.State, g.Members, nil
}

// served returns what klogfs top shows.
func (s *Server) served() activity.Served {
	served := activity.Served{Endpoint: s.endpoint(), Fetched: map[string]activity.Traffic{}, Damaged: map[string]int{}}
	for _, t := range s.source.Catalog(false).Topics {
		for i, log := range t.Logs {
			if log != nil && log.Usage().CorruptBatches > 0 {
				served.Damaged[naming.TopicPartition{Topic: t.Name, Partition: int32(i)}.String()] = log.Usage().CorruptBatches
			}
		}
	}
	s.counted.mu.Lock()
	defer s.counted.mu.Unlock()
	for tp, traffic := range s.counted.fetched {
		served.Fetched[tp.String()] = traffic
	}
	return served
}

// Collect sends the metrics. No label has a client's text.
func (s *Server) Collect(to metric.To) {
	s.source.Collect(to)
	st, members := s.Status(), 0
	for _, g := range st.Groups {
		members += g.Members
	}
	to.Gauge("klogfs_serve_connections", "Open connections.", int64(st.Connections))
	to.Gauge("klogfs_serve_groups", "Consumer groups that have members.", int64(len(st.Groups)))
	to.Gauge("klogfs_serve_members", "Members of consumer groups.", int64(members))
	to.Gauge("klogfs_serve_request_memory_bytes", "Memory that counts against --request-memory.", s.memory.inUse())
	to.Gauge("klogfs_serve_leaderless_partitions", "Partitions that the disks lack, or that can't be read.", int64(len(st.Leaderless)))
	to.Gauge("klogfs_serve_corrupt_batches", "Damaged batches found since the start.", int64(st.CorruptBatches))
	to.Counter("klogfs_serve_connections_total", "Connections that clients have opened.", s.counted.accepted.Load())
	to.Counter("klogfs_serve_sent_bytes_total", "Bytes of all responses.", st.SentBytes)
	to.Counter("klogfs_serve_produced_records_total", "Records that clients have appended.", s.counted.producedRecords.Load())
	to.Counter("klogfs_serve_refused_batches_total", "Batches of producers that got an error.", s.counted.refusedBatches.Load())
	var open int64
	if s.writer != nil {
		open = s.transactions.Open()
	}
	to.Gauge("klogfs_serve_open_transactions", "Transactions that have begun, and aren't complete.", open)
	for key := range apis {
		to.Counter("klogfs_serve_requests_total", "Requests by their kind.", s.counted.requests[key].Load(), "request", kmsg.NameForKey(key))
	}
	s.counted.mu.Lock()
	closed, records := maps.Clone(s.counted.closed), s.counted.records
	s.counted.mu.Unlock()
	to.Counter("klogfs_serve_fetched_records_total", "Offsets in the responses to fetches.", records)
	for reason := range closingLabels {
		to.Counter("klogfs_serve_closed_connections_total", "Connections that the server has closed, by reason.", closed[reason], "reason", reason)
	}
}
