// Package registry answers the requests of Confluent's schema registry from the topic in which a registry stores its schemas.
// So consumers can decode a backup or a dead disk. On a store, it can also take the requests that write.
//
// The topic is the only state, apart from the highest ID (layout.SchemaIDsFile). A request that writes reads the topic to its end,
// decides, and appends only if that is still the end.
//
//	server.go       HTTP, logins and limits
//	connections.go  the limit of connections
//	topic.go        reading the topic into a catalog
//	request.go      the parts of a request, and errors
//	schemas.go      /schemas: schemas by ID and GUID
//	subjects.go     /subjects: their versions
//	lookup.go       finding the version that has a client's schema; avro.go and json.go compare spellings
//	settings.go     /config, /mode, /contexts and /associations
//	writer.go       appending to the topic
//	candidate.go    checking the schema that a client wants to register
//	register.go     choosing its ID and version
//	fingerprint.go  finding it under other subjects
//	levels.go       /compatibility, and the levels
//	delete.go       deleting versions and subjects
//	configure.go    changing /config and /mode
package registry

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
	"klogfs/internal/serve/sasl"
	"klogfs/internal/source"
)

// Options configure a server.
type Options struct {
	// Topic has the schemas.
	Topic string
	// Writable lets clients change the topic. The source must have a Writer.
	Writable bool
	// TLS is nil without encryption, and Users without a login.
	TLS   *tls.Config
	Users *sasl.Users
	Log   *slog.Logger
}

const (
	// smallRequest limits the bytes before the body of a request, and those of a body that doesn't count as large.
	smallRequest = 64 << 10
	// mostBody limits the body of a request. JSON needs more bytes than the schema in it.
	mostBody = 2 * schema.MaxSize
)

// Server answers a registry's clients.
type Server struct {
	Options
	topic       *topic
	writer      *writer // nil unless Writable is set
	routes      *http.ServeMux
	connections connections
	// working is held while an answer is computed, which can mean compiling schemas.
	working *semaphore.Weighted
	// comparing takes its place for a look-up or a change, which may compile many schemas. So consumers don't wait for that.
	comparing *semaphore.Weighted
	// large is held while a request or its answer can take megabytes. So slow clients with such requests delay no others.
	large *semaphore.Weighted
}

// New returns a server for the schemas in a source.
func New(from source.Stored, opts Options) *Server {
	s := &Server{
		Options:     opts,
		topic:       newTopic(from, opts),
		routes:      http.NewServeMux(),
		working:     semaphore.NewWeighted(int64(2 * runtime.GOMAXPROCS(0))),
		comparing:   semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0))),
		connections: connections{open: map[net.Conn]*connection{}},
		large:       semaphore.NewWeighted(2),
	}
	all := maps.Clone(routes)
	if opts.Writable {
		s.writer = newWriter(s.topic)
		maps.Copy(all, writableRoutes)
	}
	for pattern, answer := range all {
		method, path, _ := strings.Cut(pattern, " ")
		s.routes.Handle(pattern, s.handler(answer))
		s.routes.Handle(method+" /contexts/{context}"+strings.TrimSuffix(path, "/{$}"), s.handler(answer))
	}
	s.routes.Handle("/", s.handler((*request).unknown))
	return s
}

var routes = map[string]func(*request) (any, error){
	"GET /{$}":                       (*request).root,
	"GET /schemas":                   (*request).allSchemas,
	"GET /schemas/types":             (*request).types,
	"GET /schemas/ids/{id}":          (*request).schemaByID,
	"GET /schemas/ids/{id}/schema":   (*request).textByID,
	"GET /schemas/ids/{id}/subjects": (*request).subjectsByID,
	"GET /schemas/ids/{id}/versions": (*request).versionsByID,
	"GET /schemas/guids/{guid}":      (*request).schemaByGUID,
	"GET /schemas/guids/{guid}/ids":  (*request).idsByGUID,

	"GET /subjects":                                           (*request).subjects,
	"GET /subjects/{subject}/versions":                        (*request).versionNumbers,
	"GET /subjects/{subject}/versions/{version}":              (*request).schemaByVersion,
	"GET /subjects/{subject}/versions/{version}/schema":       (*request).textByVersion,
	"GET /subjects/{subject}/versions/{version}/referencedby": (*request).referencedBy,
	"GET /subjects/{subject}/metadata":                        (*request).latestWithMetadata,
	"POST /subjects/{subject}":                                (*request).lookUp,
	"POST /subjects/{subject}/versions":                       (*request).registerKnown,

	"GET /config":           (*request).config,
	"GET /config/{subject}": (*request).config,
	"GET /mode":             (*request).mode,
	"GET /mode/{subject}":   (*request).mode,
	"GET /contexts":         (*request).contexts,

	"GET /associations/resources/{namespace}/{name}": (*request).associations,
}

// writableRoutes add to the routes, or replace them.
var writableRoutes = map[string]func(*request) (any, error){
	"POST /subjects/{subject}":                      (*request).lookUpValid,
	"POST /subjects/{subject}/versions":             writing((*request).register),
	"DELETE /subjects/{subject}":                    writing((*request).deleteSubject),
	"DELETE /subjects/{subject}/versions/{version}": writing((*request).deleteVersion),

	"POST /compatibility/subjects/{subject}/versions":           (*request).testCompatibility,
	"POST /compatibility/subjects/{subject}/versions/{version}": (*request).testCompatibility,

	"PUT /config":              writing((*request).setConfig),
	"PUT /config/{subject}":    writing((*request).setConfig),
	"DELETE /config":           writing((*request).deleteConfig),
	"DELETE /config/{subject}": writing((*request).deleteConfig),
	"GET /mode":                (*request).storedMode,
	"GET /mode/{subject}":      (*request).storedMode,
	"PUT /mode":                writing((*request).setMode),
	"PUT /mode/{subject}":      writing((*request).setMode),
	"DELETE /mode":             writing((*request).deleteMode),
	"DELETE /mode/{subject}":   writing((*request).deleteMode),
}

// Serve accepts connections until the context ends. Then it closes them and the listener.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	if s.TLS != nil {
		l = tls.NewListener(l, s.TLS)
	}
	patience := timelimit.Of(30 * time.Second)
	server := &http.Server{
		Handler:           s,
		MaxHeaderBytes:    smallRequest,
		ReadHeaderTimeout: timelimit.Of(5 * time.Second),
		ReadTimeout:       patience,
		WriteTimeout:      2 * patience,
		IdleTimeout:       timelimit.Of(5 * time.Second), // clients cache schemas, and seldom come back
		ErrorLog:          slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext:       s.connections.admit,
		ConnState:         s.connections.noteState,
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() }) // clients try again
	defer stop()
	go s.topic.warnIfUnusable(ctx)
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.connections.isFull() { // a client that asks often enough would never give up its place
		w.Header().Set("Connection", "close")
	}
	if !s.admits(r) {
		w.Header().Set("WWW-Authenticate", `Basic realm="klogfs"`)
		s.write(w, r, nil, errLogin)
		return
	}
	if path := r.URL.EscapedPath(); len(path) > 1 && strings.HasSuffix(path, "/") { // it means nothing to Confluent's registry
		r.URL.Path = strings.TrimSuffix(r.URL.Path, "/")
		r.URL.RawPath = strings.TrimSuffix(path, "/")
	}
	s.routes.ServeHTTP(w, r)
}

// admits reports whether a request has the login that the server demands.
func (s *Server) admits(r *http.Request) bool {
	if s.Users == nil {
		return true
	}
	user, password, given := r.BasicAuth()
	if !given {
		return false
	}
	if s.Users.Has(user, password) {
		return true
	}
	s.Log.Warn("login to the registry failed", slog.String("client", r.RemoteAddr), slog.String("user", usertext.Clip(user, 100)))
	_ = timelimit.Sleep(r.Context(), 100*time.Millisecond) // slows down guessing
	return false
}

func (s *Server) handler(answer func(*request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if isLarge(r) {
			if s.large.Acquire(r.Context(), 1) != nil {
				panic(http.ErrAbortHandler) // the connection has lost its place, and a return would send 200
			}
			defer s.large.Release(1)
		}
		result, err := s.answer(w, r, answer)
		s.write(w, r, result, err)
	}
}

// isLarge reports whether a request has a large body, or one of unknown length, or asks for all schemas.
func isLarge(r *http.Request) bool {
	return r.ContentLength < 0 || r.ContentLength > smallRequest || strings.HasSuffix(r.Pattern, "/schemas")
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request, answer func(*request) (any, error)) (any, error) {
	if r.ContentLength > mostBody {
		return nil, errTooLarge
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, mostBody))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return nil, errTooLarge
	}
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "read the request: %v", err)
	}
	return s.compute(&request{Request: r, query: r.URL.Query(), body: body, writer: s.writer}, answer)
}

// compute returns the answer to a request that has been read.
func (s *Server) compute(r *request, answer func(*request) (any, error)) (result any, err error) {
	s.connections.workFor(r.Request, func() { r.contents = s.topic.current(r.Context()) })
	turn := s.working
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		turn = s.comparing
	}
	if err := turn.Acquire(r.Context(), 1); err != nil {
		return nil, err
	}
	defer turn.Release(1)
	s.connections.workFor(r.Request, func() { result, err = answer(r) })
	return result, r.verdict(err)
}

// write sends a result, or else an error.
func (s *Server) write(w http.ResponseWriter, r *http.Request, result any, err error) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err != nil {
		refusal := asRefusal(err)
		if status := refusal.status(); status != http.StatusNotFound && status != http.StatusUnauthorized {
			s.Log.Warn("request to the registry refused", slog.String("path", usertext.Clip(r.URL.Path, 200)), slog.Any("cause", err))
		}
		w.WriteHeader(refusal.status())
		result = refusal
	}
	if text, ok := result.(verbatim); ok {
		_, _ = w.Write([]byte(text)) // the client has gone
		return
	}
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(result) // the client has gone: all results can be encoded
}

// verbatim is a result that is sent as it is.
type verbatim string
