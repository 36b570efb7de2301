// Package open finds out what kind of source a name stands for, and opens it.
package open

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/remote"
	"klogfs/internal/source/replicas"
	"klogfs/internal/source/status"
	"klogfs/logstore"
)

// Source opens a source. Unless it is a mount, it is a source.Store, too. For a bucket, opts.Disk must be its bucket.Disk.
func Source(ctx context.Context, from Address, opts source.Options) (source.Source, error) {
	switch {
	case from.Cluster != "":
		return orNil(openCluster(ctx, from.Cluster, opts))
	case from.Bucket != "":
		return orNil(openBucket(from.Bucket, opts.Options))
	case from.Mount != "":
		return orNil(mounted.Open(from.Mount, opts))
	case slices.ContainsFunc(from.LogDirs, mounted.IsFUSE):
		for _, dir := range from.LogDirs {
			if err := mounted.CheckRaw(dir); err != nil {
				return nil, err
			}
		}
		opts.HasWriter = mounted.HasWriter
		if opts.Follow {
			opts.Disk = mounted.RawDisk{}
		}
	}
	return orNil(local.Open(from.LogDirs, opts.Options))
}

// Stored opens log directories for Kafka's clients. If they are only read, new commits go to stateDir, or else to memory.
func Stored(dirs []string, stateDir string, opts logstore.Options) (source.Stored, error) {
	s, err := replicas.Open(dirs, stateDir, opts)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// StoredOf is like Stored, for a store that is already open. Closing the result leaves the store open.
func StoredOf(store *local.Store, log *slog.Logger) (source.Stored, error) {
	s, err := replicas.Borrow(store, log)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// orNil keeps a nil pointer from becoming a Source that isn't nil.
func orNil(s source.Source, err error) (source.Source, error) {
	if err != nil {
		return nil, err
	}
	return s, nil
}

func openBucket(address string, opts logstore.Options) (*local.Store, error) {
	d, ok := opts.Disk.(*bucket.Disk)
	if !ok {
		return nil, fmt.Errorf("%s is not open", address)
	}
	opts.ReadOnly = true
	opts.MustExist = true
	opts.HasWriter = func(dir string) bool { return status.HasWriter(d, dir) }
	return local.Open([]string{d.Dir()}, opts)
}

func openCluster(ctx context.Context, address string, opts source.Options) (*remote.Store, error) {
	brokers, err := cluster.ParseAddress(address)
	if err != nil {
		return nil, err
	}
	dialing, cancel := timelimit.WithTimeout(ctx, opts.Timeout)
	defer cancel()
	client, err := cluster.DialAndList(dialing, brokers, opts.Login, opts.OnlyTopics...)
	if err != nil {
		return nil, err
	}
	client.OnQuota(opts.OnQuota)
	return remote.Open(ctx, client, opts)
}

// An Address names a source. One of its fields is set.
type Address struct {
	LogDirs []string
	Mount   string
	// Cluster begins with kafka:// or a security protocol. Until its file was read, it can also be @NAME.
	Cluster string
	// Bucket is a result of location.Address.
	Bucket string
}

// String returns the address as users write it.
func (a Address) String() string {
	return cmp.Or(a.Cluster, location.Show(a.Bucket), a.Mount, strings.Join(a.LogDirs, ","))
}

// Parse finds out what a name stands for: kafka://HOST:PORT, s3://BUCKET/PREFIX, a mount point, or else log directories with
// commas between them. An error means that no source can have this name.
func Parse(name string) (Address, error) {
	if IsCluster(name) {
		return Address{Cluster: name}, nil
	}
	if location.IsBucket(name) {
		return Address{Bucket: location.Address(name)}, nil
	}
	if point, topic := mounted.Root(name); point != "" {
		if path, _ := filepath.Abs(name); path != point { // Root has succeeded with it
			return Address{}, &NotRootError{name, point, topic}
		}
	}
	if mounted.MayBeMount(name) {
		return Address{Mount: name}, nil
	}
	dirs := SplitDirs(name)
	if slices.ContainsFunc(dirs, IsCluster) || slices.ContainsFunc(dirs, mounted.MayBeMount) {
		return Address{}, errors.New("only log directories can be joined with commas, not mounts or clusters")
	}
	from := OfDirs(dirs)
	if slices.ContainsFunc(from.LogDirs, location.IsBucket) {
		return Address{}, ErrJoinedBucket
	}
	return from, CheckNotBroker(name)
}

// OfDirs returns the address of some directories. A single one may be a copy of a bucket.
func OfDirs(dirs []string) Address {
	dirs = location.Addresses(dirs)
	if len(dirs) == 1 && location.IsBucket(dirs[0]) {
		return Address{Bucket: dirs[0]}
	}
	return Address{LogDirs: dirs}
}

// SplitDirs splits a list of log directories at its commas. Spaces around a name are a part of it if a file with that
// name exists. Otherwise they are dropped, as in Kafka's log.dirs.
func SplitDirs(list string) (dirs []string) {
	for name := range strings.SplitSeq(list, ",") {
		trimmed := strings.TrimSpace(name)
		if trimmed == "" {
			continue
		}
		if name != trimmed && !exists(name) {
			name = trimmed
		}
		dirs = append(dirs, name)
	}
	return dirs
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// ErrJoinedBucket is returned for a bucket in a list of log directories.
var ErrJoinedBucket = errors.New("only log directories can be joined with commas, not buckets")

// A NotRootError is returned for a path within a mount. Topic is empty unless the path belongs to one.
type NotRootError struct{ Name, Point, Topic string }

// Error returns a message with the name.
func (e *NotRootError) Error() string { return e.Name + " is not the root of its mount" }

// IsCluster reports whether a word is meant as the address or the name of a cluster.
func IsCluster(word string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(word)), "kafka:/") || cluster.Protocol(word) != "" || NamedFile(word) != ""
}

// clusterName matches @NAME, and @PATH for a file elsewhere.
var clusterName = lazy.Regexp(`^@(?:(\w[\w.-]*)|(\.{0,2}/.+))$`)

// NamedFile returns the file of the cluster that a word such as @prod names, or "". Unless that file exists, a directory
// can have such a name.
func NamedFile(word string) string {
	m := clusterName().FindStringSubmatch(word)
	if m == nil {
		return ""
	}
	path := cmp.Or(m[2], login.NamedPath(m[1]))
	if _, err := os.Lstat(word); err == nil {
		if info, err := os.Stat(path); err != nil || info.IsDir() {
			return ""
		}
	}
	return path
}

// brokerAddress matches addresses as Kafka's tools take them.
var brokerAddress = lazy.Regexp(`^(?:[A-Za-z_]+://)?((?:[\w.-]+|\[[\d:a-fA-F]+\]):\d+(?:,[\w.:/\[\]-]+)*)$`)

// CheckNotBroker returns an error if a word looks like the address of a broker, and no such file exists.
func CheckNotBroker(word string) error {
	match := brokerAddress().FindStringSubmatch(word)
	if _, err := os.Lstat(strings.Split(word, ",")[0]); match == nil || err == nil || IsCluster(word) || location.IsBucket(word) {
		return nil
	}
	return fmt.Errorf("%s looks like the address of a cluster: write it as %s%s, or as ./%s for a directory", word, cluster.Scheme, match[1], word)
}
