package cli

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/metric"
	"klogfs/internal/serve"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/source/transactions"
)

// mountEndpoint is what --listen asks for. It is nil without that flag.
type mountEndpoint struct {
	address *net.TCPAddr
	opts    serve.Options
}

// parseMountEndpoint checks the flags, before anything is created.
func parseMountEndpoint(c *cli.Context) (*mountEndpoint, error) {
	if !c.IsSet("listen") {
		var names []string
		for _, flag := range listenFlags() {
			names = append(names, flag.Names()[0])
		}
		return nil, refuseFlags(c, "is for Kafka's clients: add --listen HOST:PORT", names...)
	}
	address, opts, err := listenOptions(c)
	return &mountEndpoint{address, opts}, err
}

// serveClients lets Kafka's clients use a store that is about to be mounted, from when it is mounted until it is closed.
// Without an endpoint, it only finishes the transactions that an earlier process has left.
func (s *mountSource) serveClients(c *cli.Context, e *mountEndpoint, log *slog.Logger) error {
	store, closeStore, mounted := s.Source.(*local.Store), s.close, s.mounted
	if e == nil {
		if store.Writable() && transactions.IsUsed(store.Store) {
			coordinator := transactions.Start(store.Store, log)
			s.close = func() error { coordinator.Close(); return closeStore() }
		}
		return nil
	}
	// The port is opened after the store, because --wait-for-lock waits for a process that may have both.
	listener, err := listenForClients(e.address, &e.opts)
	if err != nil {
		return err
	}
	stored, err := open.StoredOf(store.Store, log)
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	e.opts.Log = log
	server, collect := serve.New(stored, e.opts), store.Can.Metrics
	store.Endpoint, store.Can.Metrics = server, func(to metric.To) { collect(to); server.Collect(to) }
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	s.mounted = func() {
		mounted()
		announceServer(c, server, listener.Addr().(*net.TCPAddr))
		serving.Go(func() { server.Serve(ctx, listener) })
	}
	s.close = func() error {
		stop()
		serving.Wait()
		_ = listener.Close() // Serve has closed it, unless the mount has failed
		return errors.Join(stored.Close(), closeStore())
	}
	return nil
}
