package client

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/login"
	"klogfs/internal/schema"
)

// settings say how to connect.
type settings struct {
	urls   []*url.URL // each with the user and password for it
	header http.Header
	tls    *login.TLS
	// user and tokens are set for credentials that change without the file. identity tells whose they are.
	user     func() (name, password string, _ error)
	tokens   func() *login.Tokens
	identity string
	// clusterID is "", or selects the associations of one cluster.
	clusterID string
	// skipsAssociations is set if subjects are only named after topics or records.
	skipsAssociations bool
	// transports has one for each URL.
	transports []*http.Transport
}

// settingsReader builds the settings, and again when their files have changed.
type settingsReader struct {
	Config
	given []*url.URL
	// first is the result of the first call of read.
	first *settings
	// inherited is called at most once, so that all requests share its token.
	inherited func() (login.Config, error)
}

func readSettings(cfg Config) (_ *login.Renewed[*settings], err error) {
	r := &settingsReader{Config: cfg}
	if cfg.URLs != "" || cfg.File == nil {
		if r.given, err = parseURLs(cfg.URLs); err != nil {
			return nil, err
		}
	}
	r.inherited = sync.OnceValues(func() (login.Config, error) { return cfg.File.Inherited(cfg.Brokers, r.loginOptions()) })
	return login.NewRenewed(cfg.File, isFor(cfg.File), r.read, cfg.Log)
}

func (r *settingsReader) loginOptions() login.Options {
	return login.Options{Tunnel: r.Brokers.Tunnel, Log: r.Log}
}

func (r *settingsReader) read(file login.Properties) (*settings, error) {
	s := &settings{header: http.Header{}}
	for _, u := range r.given {
		s.urls = append(s.urls, new(*u))
	}
	if err := r.apply(s, file); err != nil {
		return nil, err
	}
	if r.first = cmp.Or(r.first, s); !slices.EqualFunc(s.urls, r.first.urls, func(a, b *url.URL) bool { return public(a) == public(b) }) {
		return nil, errors.New("schema.registry.url can't change while klogfs runs: start it again")
	}
	for _, u := range s.urls {
		transport := s.tls.Transport(u.Hostname(), r.Brokers.Tunnel)
		// The transport keeps connecting through a proxy after a request has timed out.
		transport.IdleConnTimeout, transport.TLSHandshakeTimeout = 30*time.Second, 2*timelimit.Of(requestTimeout)
		s.transports = append(s.transports, transport)
	}
	return s, nil
}

// public returns a URL without user and password.
func public(u *url.URL) string {
	without := *u
	without.User = nil
	return without.String()
}

// parseURLs parses a list. Its errors don't quote it, because any part of a malformed URL can be a password.
func parseURLs(list string) ([]*url.URL, error) {
	const encode = "percent-encode special characters in the password, such as %2F for / and %2C for a comma"
	var urls []*url.URL
	items := strings.Split(list, ",")
	for i, item := range items {
		name := "the schema registry's URL"
		if len(items) > 1 {
			name = fmt.Sprintf("URL %d of the schema registry", i+1)
		}
		item = strings.TrimSpace(item)
		scheme, _, _ := strings.Cut(strings.ToLower(item), "://")
		switch u, err := url.Parse(item); {
		case scheme != "http" && scheme != "https":
			return nil, fmt.Errorf("%s must begin with http:// or https://", name)
		case err != nil || u.Hostname() == "" || strings.ContainsAny(item, "?#") || strings.Contains(u.Path, "@"):
			return nil, fmt.Errorf("%s is invalid: write %s://[USER:PASSWORD@]HOST[:PORT][/PATH], and %s", name, scheme, encode)
		default:
			u.Path, u.RawPath = strings.TrimRight(u.Path, "/"), strings.TrimRight(u.RawPath, "/")
			urls = append(urls, u)
		}
	}
	return urls, nil
}

// apply adds the settings of a file. Its errors don't quote values.
func (r *settingsReader) apply(s *settings, file login.Properties) error {
	p, err := registryProperties(file)
	if err != nil {
		return err
	}
	s.clusterID = p[schema.ClusterIDKey]
	s.skipsAssociations = p[strategyKey] != "" && !strings.EqualFold(p[strategyKey], "ASSOCIATED")
	if s.urls == nil {
		if p["url"] == "" {
			return errors.New("schema.registry.url: not set; set it, or use --schema-registry")
		}
		if s.urls, err = parseURLs(p["url"]); err != nil {
			return fmt.Errorf("schema.registry.url: %w", err)
		}
	}
	if err := cmp.Or(r.applyBasicAuth(s, p), r.applyBearerAuth(s, p)); err != nil {
		return err
	}
	err = s.applyTLS(p)
	if err != nil && hasRegistryTLS(file) {
		// Name the keys as the file does.
		return errors.New(strings.ReplaceAll(" "+err.Error(), " ssl.", " "+prefix+"ssl.")[1:])
	}
	return err
}

func (s *settings) applyTLS(p login.Properties) (err error) {
	usesTLS := slices.ContainsFunc(s.urls, func(u *url.URL) bool { return u.Scheme == "https" })
	if key := p.FirstTLSKey(); key != "" && !usesTLS {
		return fmt.Errorf("%s: has no effect; remove it, or use a URL with https://", key)
	}
	s.tls, err = p.TLS()
	return err
}
