// Package s3test has buckets for tests: Memory for unit tests, and servers behind a Proxy that counts requests and
// makes them fail.
package s3test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"klogfs/internal/bucket/objects"
)

// Memory is an objects.Store without a network. Set its fields before its first use.
type Memory struct {
	*Bucket
	counter
	// Address is what Name returns.
	Address string
	// Hook may be called concurrently for each request. It calls do to carry out the request. So it can refuse a request,
	// hold it, or lose its answer.
	Hook func(ctx context.Context, r Request, do func() error) error
}

var _ objects.Store = (*Memory)(nil)

// NewMemory returns an empty store without versions.
func NewMemory() *Memory {
	return &Memory{Bucket: NewBucket(), Address: "s3://" + BucketName + "/backup"}
}

func (m *Memory) request(ctx context.Context, kind Kind, key string, do func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	r := m.begin(kind, key)
	var err error
	if m.Hook != nil {
		err = m.Hook(ctx, r, do)
	} else {
		err = do()
	}
	if err != nil {
		return fmt.Errorf("%s %s/%s: %w", kind, m.Address, key, err)
	}
	return nil
}

// Name implements objects.Store.
func (m *Memory) Name() string { return m.Address }

// Create implements objects.Store.
func (m *Memory) Create(ctx context.Context, key string, content []byte, lockUntil time.Time) error {
	return m.request(ctx, Put, key, func() error {
		m.transferred(int64(len(content)), 0)
		return m.put(key, bytes.Clone(content), true, lockUntil)
	})
}

// Read implements objects.Store.
func (m *Memory) Read(ctx context.Context, key, version string, position, n int64) ([]byte, error) {
	var content []byte
	err := m.request(ctx, Get, key, func() error {
		v, err := m.get(key, version)
		content = v.content[min(position, int64(len(v.content))):]
		if n != objects.Whole {
			content = content[:min(n, int64(len(content)))]
		}
		m.transferred(0, int64(len(content)))
		return err
	})
	if err != nil {
		return nil, err
	}
	return bytes.Clone(content), nil
}

// List implements objects.Store.
func (m *Memory) List(ctx context.Context, prefix string, page int) iter.Seq2[objects.Info, error] {
	return m.pages(ctx, List, prefix, cmp.Or(page, maxPage), func(key string, versions []version) []objects.Info {
		last := versions[len(versions)-1]
		if last.deleted {
			return nil
		}
		return []objects.Info{{Key: key, Size: int64(len(last.content)), Stored: last.stored}}
	})
}

// KeyAfter implements objects.Store.
func (m *Memory) KeyAfter(ctx context.Context, prefix, after string) (found string, err error) {
	err = m.request(ctx, List, prefix, func() error {
		for key, versions := range m.from(after + "\x00") {
			if strings.HasPrefix(key, prefix) && !versions[len(versions)-1].deleted {
				found = key
				break
			}
		}
		return nil
	})
	return found, err
}

// Versions implements objects.Store.
func (m *Memory) Versions(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return m.pages(ctx, Versions, prefix, maxPage, func(key string, versions []version) (infos []objects.Info) {
		for i, v := range versions {
			if !v.deleted {
				hidden := i < len(versions)-1
				infos = append(infos, objects.Info{Key: key, Size: int64(len(v.content)), Stored: v.stored, Version: v.id, Hidden: hidden})
			}
		}
		return infos
	})
}

func (m *Memory) pages(ctx context.Context, kind Kind, prefix string, size int, describe func(string, []version) []objects.Info,
) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		for from, more := prefix, true; more; {
			var page []objects.Info
			err := m.request(ctx, kind, prefix, func() error {
				more = false
				for key, versions := range m.from(from) {
					if !strings.HasPrefix(key, prefix) {
						break
					}
					if len(page) >= size {
						from = key
						more = true
						break
					}
					page = append(page, describe(key, versions)...)
				}
				return nil
			})
			if err != nil {
				yield(objects.Info{}, err)
				return
			}
			for _, info := range page {
				if !yield(info, nil) {
					return
				}
			}
		}
	}
}

// Delete implements objects.Store.
func (m *Memory) Delete(ctx context.Context, keys []string) error {
	for batch := range slices.Chunk(keys, maxPage) {
		err := m.request(ctx, Delete, batch[0], func() error {
			m.Remove(batch...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Locks implements objects.Store.
func (m *Memory) Locks(ctx context.Context) (bool, error) {
	err := m.request(ctx, LockConfig, "", func() error { return nil })
	return err == nil && m.hasLocks(), err
}

// Lock implements objects.Store.
func (m *Memory) Lock(ctx context.Context, key, version string, until time.Time) error {
	return m.request(ctx, Lock, key, func() error {
		_, err := m.lock(key, version, until)
		return err
	})
}
