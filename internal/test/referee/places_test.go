package referee

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"klogfs/logstore/layout"
)

// A place is where a history lies. Its function open is called after the first act.
type place struct {
	name       string
	needsKafka bool
	needs      []string
	// onlyRests is set for a place that nobody reads while it is written.
	onlyRests bool
	// remote is set for a server that klogfs reads through kafka://. At rest, it runs, but nobody writes to it.
	remote bool
	open   func(r *run, followed bool) *site
}

var places = []*place{
	{name: "disk", needsKafka: true, open: func(r *run, _ bool) *site { return &site{source: r.broker.LogDir()} }},
	{name: "store", open: openStore},
	{name: "mirror", open: func(r *run, followed bool) *site { return r.mirrorTo(r.t.TempDir(), followed) }},
	{name: "bucket", open: func(r *run, followed bool) *site {
		return r.mirrorTo(r.bucket.Address(fmt.Sprintf("%d-%v", r.seed, followed)), followed)
	}},
	{name: "killed", needsKafka: true, open: openKilled},
	{name: "copy", needs: []string{"/dev/fuse", "rsync"}, onlyRests: true, open: openCopy},
	{name: "cluster", needsKafka: true, remote: true, open: func(r *run, _ bool) *site { return remoteSite(r.original) }},
	{name: "server", remote: true, open: func(r *run, _ bool) *site { return remoteSite(r.store.served) }},
}

// A site is an open place.
type site struct {
	// source is the argument for klogfs.
	source string
	// stopped is set if no process writes to the source while it is read.
	stopped bool
	// moved is set for a store in another directory. A server aborts its open transactions.
	moved bool
	// copiesAgain is set for a mirror with pauses. If it may have missed a tombstone, it empties the log and begins again.
	copiesAgain bool
	// update is called after each act, if it is set.
	update func(*testing.T)
	// served is the site's server, or a klogfs serve that follows the site. It shows when an act has arrived.
	served *outlet
}

func openStore(r *run, followed bool) *site {
	if followed {
		return r.store
	}
	return &site{source: r.store.source}
}

func remoteSite(server *outlet) *site {
	return &site{source: "kafka://" + server.address, served: server}
}

// mirrorTo starts a mirror. One that will be read at rest runs once after each act instead.
func (r *run) mirrorTo(backup string, followed bool) *site {
	cluster := "kafka://" + r.original.address
	if !followed {
		return &site{source: backup, update: func(t *testing.T) { execute(t, klogfs, "mirror", "--once", cluster, backup) }}
	}
	r.followers = append(r.followers, startKlogfs(r.t, "caught up", "mirror", cluster, backup))
	return &site{source: backup}
}

// serverProperties are those of the original broker and of the store.
var serverProperties = map[string]string{
	"log.cleaner.backoff.ms":          "200",
	"log.retention.check.interval.ms": "500",
	"transaction.max.timeout.ms":      "3600000",
	"auto.create.topics.enable":       "false",
}

// startServers starts the servers to which the history is produced. It returns a function that stops them, or kills them.
func (r *run) startServers() (stop func()) {
	args := []string{"--create", "--allow-delete"}
	for key, value := range serverProperties {
		args = append(args, "-c", key+"="+value)
	}
	dir := r.t.TempDir()
	store, addr := startServe(r.t, append(args, dir)...)
	r.store = &site{source: dir, served: r.outletAt(r.t, addr)}
	r.players = []*player{newPlayer(r.t, addr, r.seed, &r.clock)}
	r.original = r.store.served
	if r.kafka == nil {
		return func() { store.end(syscall.SIGTERM) }
	}

	properties := maps.Clone(serverProperties)
	properties["log.initial.task.delay.ms"] = "0"
	properties["log.flush.start.offset.checkpoint.interval.ms"] = "200" // only that file shows deleted records on the disk
	r.broker = r.kafka.NewBroker(r.t, r.t.TempDir(), properties)
	r.broker.Start()
	r.players = append(r.players, newPlayer(r.t, r.broker.Addr(), r.seed, &r.clock))
	r.original = r.outletAt(r.t, r.broker.Addr())
	r.original.isKafka = true
	return func() {
		if r.seed%2 == 0 {
			store.kill(r.t)
			r.broker.Kill()
		}
		store.end(syscall.SIGTERM)
		r.broker.Stop()
	}
}

// requireUncleanShutdown fails unless both servers were killed. CI has only one seed, which must not lose these kills.
func (r *run) requireUncleanShutdown() {
	for _, dir := range []string{r.store.source, r.broker.LogDir()} {
		_, err := os.Stat(filepath.Join(dir, layout.CleanShutdownFile))
		if !errors.Is(err, fs.ErrNotExist) {
			r.t.Errorf("the server of %s wasn't killed: looking for %s gives the error %v", dir, layout.CleanShutdownFile, err)
		}
	}
}
