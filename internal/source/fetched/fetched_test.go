package fetched

import (
	"context"
	"errors"
	"testing"

	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// fixedFetcher answers each fetch with a header.
type fixedFetcher struct {
	Fetcher
	header tree.FetchHeader
}

func (f fixedFetcher) Fetch(context.Context, int64, int) (tree.FetchHeader, Batches, error) {
	return f.header, Batches{}, nil
}

// A log may change between the request for its end and a fetch. After an unclean election, a search therefore fails. klogfs
// cat --follow reports the lost offsets, and prints the records that replace them.
func TestFetchFromChangedLog(t *testing.T) {
	end := tree.End{TopicID: layout.NewUUID(), Offset: 10, Truncations: []int64{5}}
	id := layout.ParseUUID(end.TopicID)
	for header, want := range map[tree.FetchHeader]error{
		{TopicID: id, Truncations: 1}:          nil,
		{TopicID: id, Truncations: 2}:          layout.ErrUnavailable,
		{TopicID: [16]byte{1}, Truncations: 1}: layout.ErrDeleted,
	} {
		c := NewCatalog(nil, nil)
		if _, err := c.State("t", end, fixedFetcher{header: header}).Read(t.Context(), view.Everything(), 1); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", header, err, want)
		}
	}
}

func TestOnlyNewTruncationsCount(t *testing.T) {
	c := NewCatalog(nil, nil)
	first := c.State("t", tree.End{Truncations: []int64{5}}, nil)
	second := c.State("t", tree.End{Truncations: []int64{5, 30, 40}}, nil)
	if offset, last := first.Truncation.After(50); offset != 30 || last != second.Truncation || first.Reader != second.Reader {
		t.Errorf("offset 50 has moved to %d, want 30 in the same log", offset)
	}
}
