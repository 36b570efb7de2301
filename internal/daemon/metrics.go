package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// MetricsServer serves metrics over HTTP. It is nil without --metrics-listen.
type MetricsServer struct {
	listener net.Listener
	server   http.Server
}

// ListenMetrics listens on addr, but doesn't serve requests yet. mount calls it before it
// creates anything, so that a wrong address has no side effects.
func ListenMetrics(addr string) (*MetricsServer, error) {
	if addr == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("--metrics-listen: %w", err)
	}
	return &MetricsServer{listener: l}, nil
}

// Serve serves requests in the background until Close is called.
func (s *MetricsServer) Serve(metrics prometheus.Gatherer, log *slog.Logger) {
	if s == nil {
		return
	}
	const timeout = 10 * time.Second
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	s.server = http.Server{Handler: mux, ReadHeaderTimeout: timeout, WriteTimeout: 6 * timeout}
	log.Info("serving metrics", slog.String("url", fmt.Sprintf("http://%s/metrics", s.listener.Addr())))
	go func() {
		if err := s.server.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
			log.Error("metrics server stopped", slog.Any("cause", err))
		}
	}()
}

// Close stops the server.
func (s *MetricsServer) Close() {
	if s != nil {
		_ = s.server.Close() // the process exits, with or without an error
		_ = s.listener.Close()
	}
}
