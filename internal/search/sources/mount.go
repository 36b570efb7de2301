package sources

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/search"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// Mount is the source for the mount of a cluster. It reads only files of the mount, so it needs no credentials. Other
// mounts have a log directory in raw/.
type Mount struct {
	point   string
	catalog catalog
}

// NewMount is like NewCluster, for a mount point.
func NewMount(point string, topics search.Topics, budget *batch.Budget) *Mount {
	return &Mount{point, newCatalog(topics, budget)}
}

// Readers implements search.Source.
func (*Mount) Readers() int { return fetchers() }

// Partitions implements search.Source.
func (m *Mount) Partitions(context.Context) (all []search.Partition, _ error) {
	dir := filepath.Join(m.point, "topics")
	if _, err := os.Stat(dir); err != nil { // it was unmounted, which must not look as if all topics were deleted
		return nil, fmt.Errorf("%s is no longer mounted: %w", m.point, err)
	}
	names, err := m.catalog.names(func() (names []string, _ error) {
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names, err
	})
	if err != nil {
		return nil, mountError(err)
	}
	ends := make([][]remote.End, len(names))
	var g errgroup.Group
	g.SetLimit(fetchers()) // each topic may wait for a broker that hangs
	for i, name := range names {
		g.Go(func() error { return readEnds(filepath.Join(dir, name, remote.EndsFile), &ends[i]) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	for i, name := range names {
		for _, end := range ends[i] {
			tp := logstore.TopicPartition{Topic: name, Partition: end.Partition}
			all = append(all, m.catalog.partition(name, end, mountFetcher(filepath.Join(m.point, tp.String()))))
		}
	}
	return all, nil
}

// readEnds reads a remote.EndsFile, if its topic exists.
func readEnds(path string, ends *[]remote.End) error {
	switch b, err := os.ReadFile(path); {
	case isGone(err):
		return nil
	case err != nil:
		return mountError(err)
	default:
		return json.Unmarshal(b, ends)
	}
}

func isGone(err error) bool { return errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESTALE) }

// mountError returns the error of a search for that of a file.
func mountError(err error) error {
	switch {
	case isGone(err):
		return fmt.Errorf("%w: %w", logstore.ErrDeleted, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: the mount's Kafka user needs an ACL to read this topic; see the mount's log", err)
	case errors.Is(err, syscall.EIO):
		return fmt.Errorf("%w: see the mount's log", err)
	}
	return unavailableIf(err, syscall.ETIMEDOUT)
}

// mountFetcher is the directory of a partition.
type mountFetcher string

func (f mountFetcher) path(name string) string { return filepath.Join(string(f), name) }

// OffsetForTime implements fetcher.
func (f mountFetcher) OffsetForTime(_ context.Context, ms int64) (int64, error) {
	target, err := os.Readlink(f.path("time/" + timestamp.Format(ms)))
	if errors.Is(err, syscall.ENOENT) {
		if _, err = os.Stat(f.path("time")); err == nil {
			return 0, logstore.ErrNoRecord
		}
	}
	if err != nil {
		return 0, mountError(err)
	}
	return strconv.ParseInt(filepath.Base(target), 10, 64)
}

// Fetch implements fetcher. The mount chooses the size.
func (f mountFetcher) Fetch(_ context.Context, offset int64, _ int) (header remote.FetchHeader, batches []byte, _ error) {
	file, err := os.Open(f.path(remote.FetchFile))
	if err != nil {
		return header, nil, mountError(err)
	}
	r := io.NewSectionReader(file, offset, math.MaxInt64-offset)
	if err = binary.Read(r, binary.BigEndian, &header); err == nil {
		batches = make([]byte, header.Size)
		_, err = io.ReadFull(r, batches)
	}
	return header, batches, mountError(errors.Join(err, file.Close()))
}
