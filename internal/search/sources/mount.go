package sources

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/remote"
	"klogfs/internal/search"
	"klogfs/internal/timestamp"
	"klogfs/logstore"
)

// Mount is the source for the mount of a cluster. It reads only files of the mount, so it needs no credentials. Other
// mounts have a log directory in raw/.
type Mount struct {
	point   string
	catalog catalog
	budget  *batch.Budget
}

// NewMount is like NewCluster, for a mount point.
func NewMount(point string, topics search.Topics, budget *batch.Budget) *Mount {
	return &Mount{point, catalog{topics: topics}, budget}
}

// Readers implements search.Source.
func (*Mount) Readers() int { return fetchers() }

// Partitions implements search.Source.
func (m *Mount) Partitions(context.Context) (all []search.Partition, _ error) {
	dir := filepath.Join(m.point, "topics")
	if _, err := os.Stat(dir); err != nil { // it was unmounted, which must not look as if all topics were deleted
		return nil, err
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
	for _, name := range names {
		ends, err := readEnds(filepath.Join(dir, name, remote.EndsFile))
		if err != nil && !errors.Is(err, syscall.ENOENT) && !errors.Is(err, syscall.ESTALE) {
			return nil, mountError(err)
		}
		for _, end := range ends {
			tp := logstore.TopicPartition{Topic: name, Partition: end.Partition}
			all = append(all, newPartition(mountLog{m, tp}, tp, end))
		}
	}
	return all, nil
}

func readEnds(path string) (ends []remote.End, err error) {
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &ends)
	}
	return ends, err
}

// mountError returns the error of a search for that of a file.
func mountError(err error) error {
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESTALE) {
		return fmt.Errorf("%w: %w", logstore.ErrDeleted, err)
	}
	return unavailableIf(err, syscall.ETIMEDOUT)
}

type mountLog struct {
	m  *Mount
	tp logstore.TopicPartition
}

func (l mountLog) path(name string) string { return filepath.Join(l.m.point, l.tp.String(), name) }

// LogStartOffset implements search.Log.
func (l mountLog) LogStartOffset(context.Context) (int64, error) {
	b, err := os.ReadFile(l.path("log-start-offset"))
	if err != nil {
		return 0, mountError(err)
	}
	return strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
}

// OffsetForTime implements search.Log.
func (l mountLog) OffsetForTime(_ context.Context, ms int64) (int64, error) {
	target, err := os.Readlink(l.path("time/" + timestamp.Format(ms)))
	if errors.Is(err, syscall.ENOENT) {
		if _, err = os.Stat(l.path("time")); err == nil {
			return 0, logstore.ErrNoRecord
		}
	}
	if err != nil {
		return 0, mountError(err)
	}
	return strconv.ParseInt(filepath.Base(target), 10, 64)
}

// Read implements search.Log. The mount chooses the size.
func (l mountLog) Read(ctx context.Context, only logstore.Selection, _ int) (search.Part, error) {
	f, err := os.Open(l.path("offset/" + strconv.FormatInt(only.From, 10) + remote.FetchSuffix))
	if err != nil {
		return search.Part{}, mountError(err)
	}
	var head struct{ Next, Size int64 }
	var batches []byte
	if err = binary.Read(f, binary.BigEndian, &head); err == nil {
		batches = make([]byte, head.Size)
		_, err = io.ReadFull(f, batches)
	}
	return fetchedPart(ctx, l.tp, only, batches, head.Next, l.m.budget), errors.Join(err, f.Close())
}
