package serve

import (
	"context"
	"log/slog"

	"klogfs/internal/serve/registry"
)

// Registry is a port for the clients of a schema registry, and the topic that has their schemas.
type Registry struct {
	Listener
	Topic string
	// Writable lets clients register and delete schemas. It needs a source with a Writer.
	Writable bool
}

// RegistryURL returns where clients find the registry, or "" without one.
func (o *Options) RegistryURL() string {
	switch {
	case o.Registry == nil:
		return ""
	case o.TLS != nil:
		return "https://" + o.Registry.Address()
	}
	return "http://" + o.Registry.Address()
}

// serveRegistry answers the registry's clients until the context ends.
func (s *Server) serveRegistry(ctx context.Context) {
	opts := registry.Options{Topic: s.Registry.Topic, Writable: s.Registry.Writable, TLS: s.TLS, Users: s.Users, Log: s.Log}
	if err := registry.New(s.source, opts).Serve(ctx, s.clientListener(s.Registry.Listener)); err != nil {
		s.Log.Error("the registry has stopped", slog.Any("cause", err))
	}
}
