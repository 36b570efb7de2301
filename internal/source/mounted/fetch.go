package mounted

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
)

// fetchWatcher watches the mount of a cluster.
type fetchWatcher struct {
	m       *Mount
	catalog *fetched.Catalog
}

// Logs implements source.Watcher.
func (w *fetchWatcher) Logs(context.Context) (all []source.State, _ error) {
	if err := w.m.checkVersion(); err != nil {
		return nil, err
	}
	dir := w.m.path(tree.TopicsDir)
	if _, err := os.Stat(dir); err != nil { // it was unmounted, which must not look as if all topics were deleted
		return nil, fmt.Errorf("%s is no longer mounted: %w", w.m.point, err)
	}
	names, err := w.catalog.Names(func() ([]string, error) { return readNames(dir) })
	if err != nil {
		return nil, fetchError(err)
	}
	ends := make([][]tree.End, len(names))
	var g errgroup.Group
	g.SetLimit(fetched.Readers()) // each topic may wait for a broker that hangs
	for i, name := range names {
		g.Go(func() error {
			if err := tree.ReadJSON(filepath.Join(dir, name, tree.EndsFile), &ends[i]); !isGone(err) {
				return fetchError(err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	for i, name := range names {
		for _, end := range ends[i] {
			all = append(all, w.catalog.State(name, end, fetcher{partitionDir{w.m, naming.TopicPartition{Topic: name, Partition: end.Partition}}}))
		}
	}
	return all, nil
}

// fetchError returns the error of a source.Reader for that of a file.
func fetchError(err error) error {
	switch {
	case isGone(err):
		return fmt.Errorf("%w: %w", layout.ErrDeleted, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: the mount's Kafka user needs an ACL to read this topic; see the mount's log", err)
	case errors.Is(err, syscall.EIO):
		return fmt.Errorf("%w: see the mount's log", err)
	}
	return fetched.UnavailableIf(err, syscall.ETIMEDOUT)
}

type fetcher struct{ dir partitionDir }

// OffsetForTime implements fetched.Fetcher.
func (f fetcher) OffsetForTime(ctx context.Context, ms int64) (int64, error) {
	offset, err := f.dir.OffsetForTime(ctx, ms)
	return offset, fetchError(err)
}

// Fetch implements fetched.Fetcher. The mount chooses the size, unless that is one batch.
func (f fetcher) Fetch(_ context.Context, offset int64, maxBytes int) (header tree.FetchHeader, batches fetched.Batches, _ error) {
	name := tree.FetchFile
	if maxBytes == source.OneBatch {
		name = tree.FetchOneFile
	}
	file, err := tree.OpenFile(f.dir.path(name), os.O_RDONLY)
	if err != nil {
		return header, batches, fetchError(err)
	}
	r := io.NewSectionReader(file, offset, math.MaxInt64-offset)
	if err = binary.Read(r, binary.BigEndian, &header); err == nil {
		batches.Bytes = make([]byte, header.Size)
		_, err = io.ReadFull(r, batches.Bytes)
	}
	return header, batches, fetchError(errors.Join(err, file.Close()))
}

// OpenSince implements fetched.Fetcher.
func (f fetcher) OpenSince(_ context.Context, offset int64) *int64 {
	st, err := f.dir.m.partitionStatus(f.dir.tp)
	if err != nil || st.LastStableOffset == nil || *st.LastStableOffset != offset {
		return nil
	}
	return st.OpenSince
}

// ReadAhead implements fetched.Fetcher. It does nothing, because the mount chooses the sizes.
func (fetcher) ReadAhead(context.Context, int) {}
