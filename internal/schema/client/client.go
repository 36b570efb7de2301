// Package client finds schemas by asking a schema registry over HTTP, and keeps copies on disk.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"klogfs/internal/kafka/login"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// Config says where the registry is.
type Config struct {
	// URLs are the addresses of one registry, separated by commas. Each can have a user and password, and a path. The
	// default is schema.registry.url in File.
	URLs string
	// File has the keys of Confluent's clients. It may be nil.
	File *login.File
	// Brokers is the login to the cluster, if there is one. The registry is behind its tunnel, and may share its credentials.
	Brokers login.Config
	// ClusterID is nil, or returns the ID of the topics' cluster, or "". It is first called for a lookup. An ID in File overrides it.
	ClusterID func() string
	// CacheDir is the directory for copies of schemas. If it is empty, there is no cache.
	CacheDir string
	// Log gets warnings. The default discards them.
	Log *slog.Logger
}

// Client asks a registry for schemas. It is safe for concurrent use.
type Client struct {
	servers []*server
	first   atomic.Int32 // the index of the server that answered last
	cache   *cache       // nil without a cache
	log     *slog.Logger
	// failing is set if no server has answered the last time.
	failing atomic.Bool
	// oldCopyWarning is for the first result of OldCopy.
	oldCopyWarning sync.Once
}

// New checks the configuration and reads its files. It doesn't connect. Its errors never contain a password.
func New(cfg Config) (*Client, error) {
	renewed, err := readSettings(cfg)
	if err != nil {
		return nil, err
	}
	s := renewed.Get()
	c, identity := &Client{log: cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))}, []string{s.tls.Subject(), s.header.Get(clusterHeader), s.header.Get(poolHeader)}
	for i, u := range s.urls {
		server, err := newServer(renewed, i)
		if err != nil {
			return nil, err
		}
		server.names = newNames(s, cfg.ClusterID, c.log)
		c.servers = append(c.servers, server)
		identity = append(identity, server.url, cmp.Or(s.identity, u.User.Username()))
	}
	if s.clusterID != "" {
		identity = append(identity, s.clusterID)
	}
	if cfg.CacheDir != "" {
		c.cache = newCache(cfg.CacheDir, identity, c.log)
	}
	return c, nil
}

// String returns the URLs without users and passwords.
func (c *Client) String() string {
	urls := make([]string, len(c.servers))
	for i, s := range c.servers {
		urls[i] = s.url
	}
	return strings.Join(urls, ",")
}

// Find returns a schema with its references, even if they are soft-deleted. It returns schema.ErrNotFound for an unknown
// ID, and wraps that error for a missing reference. If the registry doesn't tell, the error matches format.ErrUnavailable.
// A lasting problem always gives the same error text.
//
// It uses the cache only if the registry doesn't provide the schema, because a registry that was reset assigns the same
// IDs again.
func (c *Client) Find(ctx context.Context, id schema.ID) (*schema.Schema, error) {
	found, text, err := c.ask(ctx, id)
	switch {
	case c.cache == nil:
	case err == nil:
		c.cache.put(id, found)
	case !errors.Is(ctx.Err(), context.Canceled):
		cached := c.cache.get(id)
		if cached != nil && (text == "" || text == cached.Text) {
			return cached, nil
		}
	}
	return found, err
}

// ask asks for a schema. If only a reference is unavailable, it still returns the text of the schema.
func (c *Client) ask(ctx context.Context, id schema.ID) (found *schema.Schema, text string, err error) {
	err = c.askAndWarn(ctx, func(s *server) error {
		root, err := s.byID(ctx, id)
		if err != nil {
			return err
		}
		text = root.Text
		found, err = root.Resolve(func(v schema.Version) (registered, error) { return s.byVersion(ctx, v) })
		return err
	})
	return found, text, err
}

// askAndWarn is like askAny, and logs the start of an outage, which the cache would hide.
func (c *Client) askAndWarn(ctx context.Context, ask func(*server) error) error {
	err := c.askAny(ctx, ask)
	if ctx.Err() != nil {
		return err
	}
	fails := errors.Is(err, format.ErrUnavailable)
	hasFailed := c.failing.Swap(fails)
	if fails && !hasFailed {
		c.log.Warn("schema registry failed, trying its cache and the topic", slog.Any("cause", err))
	}
	return err
}

// askAny calls ask for each server until one answers. It waits for a server only after it has tried all others.
func (c *Client) askAny(ctx context.Context, ask func(*server) error) error {
	failures := make([]*failure, len(c.servers))
	first := int(c.first.Load())
	for n := range 2*len(c.servers) - 1 {
		i := (first + n) % len(c.servers)
		s := *c.servers[i]
		s.triesOnce = n < len(c.servers)-1
		if failures[i] != nil && !failures[i].temporary {
			continue
		}
		err := ask(&s)
		if err != nil && ctx.Err() != nil {
			return schema.Unavailable(fmt.Errorf("registry %s didn't answer: %w", c, ctx.Err()))
		}
		f, failed := errors.AsType[*failure](err)
		if !failed {
			c.first.Store(int32(i))
			return err
		}
		failures[i] = f
	}
	return c.describe(failures)
}

// describe returns an error with the failure of each server.
func (c *Client) describe(failures []*failure) error {
	texts := make([]string, len(failures))
	for i, f := range failures {
		texts[i] = fmt.Sprintf("registry %s %s", c.servers[i].url, f)
	}
	return schema.Unavailable(errors.New(strings.Join(texts, "; ")))
}
