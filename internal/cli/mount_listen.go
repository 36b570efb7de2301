package cli

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/metric"
	"klogfs/internal/serve"
	"klogfs/internal/serve/transactions"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
)

// mountEndpoint is what --listen asks for. It is nil without that flag.
type mountEndpoint struct {
	addresses []listenAddress
	opts      serve.Options
}

// parseMountEndpoint checks the flags and opens the port, before anything is created.
func parseMountEndpoint(c *cli.Context) (*mountEndpoint, error) {
	if !c.IsSet("listen") {
		var names []string
		for _, flag := range listenFlags() {
			names = append(names, flag.Names()[0])
		}
		return nil, refuseFlags(c, "is for Kafka's clients: add --listen HOST:PORT", names...)
	}
	addresses, opts, err := listenOptions(c)
	e := &mountEndpoint{addresses: addresses, opts: opts}
	if err == nil && !c.Bool("wait-for-lock") { // the process that has the store may have the port, too
		err = e.listen()
	}
	return e, err
}

// listen opens the ports, unless they are open.
func (e *mountEndpoint) listen() error {
	if e.opts.Listeners != nil {
		return nil
	}
	return openPorts(e.addresses, &e.opts)
}

func (e *mountEndpoint) close() {
	if e != nil {
		closePorts(&e.opts)
	}
}

// serveClients lets Kafka's clients use a store that is about to be mounted, from when it is mounted until it is closed.
// Without an endpoint, it only finishes the transactions that an earlier process has left: they would hide all later records.
func (s *mountSource) serveClients(c *cli.Context, e *mountEndpoint, log *slog.Logger) error {
	store, closeStore, mounted := s.Source.(*local.Store), s.close, s.mounted
	if e == nil {
		if store.Writable() {
			coordinator := transactions.Start(store.Disk, store.Store, log)
			s.close = func() error { coordinator.Close(); return closeStore() }
		}
		return nil
	}
	if err := e.listen(); err != nil {
		return err
	}
	stored, err := open.StoredOf(store, log)
	if err != nil {
		return err
	}
	if err := checkRegistrySource(e.opts.Registry, stored); err != nil {
		return errors.Join(err, stored.Close())
	}
	e.opts.Log = log
	server, collect := serve.New(stored, e.opts), store.Can.Metrics
	store.Endpoint = server
	store.Can.GroupState = server.GroupState
	store.Can.Metrics = func(to metric.To) {
		collect(to)
		server.Collect(to)
	}
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	s.mounted = func() {
		mounted()
		announceServer(c, server)
		serving.Go(func() { server.Serve(ctx) })
	}
	s.close = func() error {
		stop()
		serving.Wait()
		return errors.Join(stored.Close(), closeStore())
	}
	return nil
}
