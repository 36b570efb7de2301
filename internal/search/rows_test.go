package search_test

import (
	"regexp"
	"testing"

	"klogfs/internal/search"
	"klogfs/internal/source/local"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/format"
)

// TestUndecodedRow checks that a value that can't be decoded ends its partition, unless it is skipped or not selected.
func TestUndecodedRow(t *testing.T) {
	store, opts := schemaStore(t)
	registerColors(t, store)
	var records []format.ProducerRecord
	for _, value := range []string{red, unknownID, blue, red[:5] + "\x7e", "plain"} {
		records = append(records, format.ProducerRecord{Value: []byte(value)})
	}
	_, err := teststore.Partition(t, store, "t-0").Append(records...)
	must(t, err)
	opts.Format = format.Rows
	values := func(opts search.Options) result {
		r := run(t, local.New(store), opts)
		r.text = regexp.MustCompile(`(?m)^.*"value":(.*),"headers":\{\}\}$`).ReplaceAllString(r.text, "$1")
		return r
	}
	for _, printer := range []*search.Printer{{}, {Prefix: true}} {
		opts := opts
		opts.Printer = printer
		values(opts).check(t, "\"RED\"\n", search.ErrIncomplete, "t-0 can't be searched from offset 1 on: decode the value: schema 9: not found")
		opts.SkipCorrupt = true
		values(opts).check(t, "\"RED\"\n\"BLUE\"\n\"plain\"\n", nil, "skipped 2 records, first on t-0 at offset 1: decode the value")
	}
	opts.Offsets.From = new(int64(4))
	values(opts).check(t, "\"plain\"\n", nil)
}
