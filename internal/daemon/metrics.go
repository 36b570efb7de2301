package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"klogfs/internal/base/metric"
)

// MetricsServer serves metrics over HTTP. It is nil without --metrics-listen.
type MetricsServer struct {
	listener net.Listener
	mux      http.ServeMux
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

// Registry returns some metrics together with those of the process.
func Registry(collect metric.Collector) prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collect)
	return registry
}

// HandleJSON adds a document beside the metrics.
func (s *MetricsServer) HandleJSON(path string, document func() ([]byte, error)) {
	if s == nil {
		return
	}
	s.mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
		b, err := document()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(b) // the client has gone
	})
}

// Serve serves requests in the background until Close is called.
func (s *MetricsServer) Serve(metrics prometheus.Gatherer, log *slog.Logger) {
	if s == nil {
		return
	}
	const timeout = 10 * time.Second
	s.mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	s.server = http.Server{Handler: &s.mux, ReadHeaderTimeout: timeout, WriteTimeout: 6 * timeout}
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
