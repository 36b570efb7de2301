// Package open finds out what kind of source a name stands for, and opens it.
package open

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// Options say how a source is opened. Each kind ignores those that don't apply to it.
type Options struct {
	logstore.Options
	// A mount has its own Isolation and SkipCorrupt, unless these are marked as given.
	IsolationGiven, SkipCorruptGiven bool
	// Follow must be set if logs are watched for new records.
	Follow bool

	// The rest is for a cluster: see remote.Options.
	Login      login.Config
	Timeout    time.Duration
	Replicas   int16
	CacheBytes int64
}

// Source opens a source. Unless it is a mount, it is a source.Store, too.
func Source(ctx context.Context, from Address, opts Options) (source.Source, error) {
	switch {
	case from.Cluster != "":
		return orNil(openCluster(ctx, from.Cluster, opts))
	case from.Mount != "":
		return orNil(mounted.Open(from.Mount, mounted.Options{
			Options: opts.Options, IsolationGiven: opts.IsolationGiven, SkipCorruptGiven: opts.SkipCorruptGiven, Follow: opts.Follow,
		}))
	case opts.Follow && slices.ContainsFunc(from.LogDirs, mounted.IsFUSE):
		opts.Disk = mounted.RawDisk{}
	}
	return orNil(local.Open(from.LogDirs, opts.Options))
}

// orNil keeps a nil pointer from becoming a Source that isn't nil.
func orNil(s source.Source, err error) (source.Source, error) {
	if err != nil {
		return nil, err
	}
	return s, nil
}

func openCluster(ctx context.Context, address string, opts Options) (*remote.Store, error) {
	brokers, err := cluster.ParseAddress(address)
	if err != nil {
		return nil, err
	}
	dialing, cancel := context.WithTimeout(ctx, opts.Timeout)
	defer cancel()
	client, err := cluster.Dial(dialing, brokers, opts.Login)
	if err != nil {
		return nil, err
	}
	return remote.Open(ctx, client, remote.Options{
		Log: cmp.Or(opts.Log, slog.New(slog.DiscardHandler)), Timeout: opts.Timeout, ReadOnly: opts.ReadOnly, Replicas: opts.Replicas,
		Committed: opts.Isolation == logstore.ReadCommitted, SkipCorrupt: opts.SkipCorrupt, Schemas: opts.Schemas,
		Compression: opts.Compression, DecodeBudget: opts.DecodeBudget, CacheBytes: opts.CacheBytes, CacheDir: opts.CacheDir,
	})
}
