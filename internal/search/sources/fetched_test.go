package sources

import (
	"context"
	"errors"
	"testing"

	"klogfs/internal/search"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// fixedFetcher answers each fetch with a header.
type fixedFetcher struct {
	fetcher
	header remote.FetchHeader
}

func (f fixedFetcher) Fetch(context.Context, int64, int) (remote.FetchHeader, []byte, error) {
	return f.header, nil, nil
}

// A log may change between the request for its end and a fetch.
func TestFetchFromChangedLog(t *testing.T) {
	end := remote.End{TopicID: layout.NewUUID(), Offset: 10, Truncations: []int64{5}}
	id := layout.ParseUUID(end.TopicID)
	for header, want := range map[remote.FetchHeader]error{
		{TopicID: id, Truncations: 1}:          nil,
		{TopicID: id, Truncations: 2}:          search.ErrUnavailable,
		{TopicID: [16]byte{1}, Truncations: 1}: logstore.ErrDeleted,
	} {
		c := newCatalog(nil, nil)
		if _, err := c.partition("t", end, fixedFetcher{header: header}).Read(t.Context(), logstore.Everything(), 1); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", header, err, want)
		}
	}
}

func TestOnlyNewTruncationsCount(t *testing.T) {
	c := newCatalog(nil, nil)
	first := c.partition("t", remote.End{Truncations: []int64{5}}, nil)
	second := c.partition("t", remote.End{Truncations: []int64{5, 30, 40}}, nil)
	if offset, last := first.Truncation.After(50); offset != 30 || last != second.Truncation || first.Log != second.Log {
		t.Errorf("offset 50 has moved to %d, want 30 in the same log", offset)
	}
}
