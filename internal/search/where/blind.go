package where

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// warnOfBinary is called for a key or value that isn't decoded, after its text was made.
func (in *input) warnOfBinary(r *batch.Record, raw []byte, s *shape) {
	isBinary := in.text[0] == '"' && hasControls(raw) || bytes.HasPrefix(in.text, []byte(`{"base64":`)) && !utf8.Valid(raw)
	isUnnamedKey := s.name == "key" && in.record.isWhole // nothing shows that the expression uses it
	if !isBinary || in.condition.binary.Load() != nil || isUnnamedKey || !s.seesMoreThan("base64") {
		return
	}
	advice := "name its format with --decode, as in --decode shop.proto:shop.Order, order.avsc or long-values"
	if s.name == "key" {
		advice = "name its format with --decode, as in --decode key:id.avsc or long-keys"
	}
	warning := fmt.Errorf("--where can't look into binary %ss, first seen in %s at offset %d: %s",
		s.name, in.format.TopicPartition, r.Offset, cmp.Or(serde.Hint(raw), advice))
	in.condition.binary.CompareAndSwap(nil, &warning)
}

// withDecodeAdvice adds advice to the error for a missing schema, because plain Avro can begin like an ID.
func withDecodeAdvice(err error) error {
	_, isMissing := err.(schema.LookupError) //nolint:errorlint // it is wrapped if the user has given a file already
	if !isMissing || errors.Is(err, format.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w; if the data has no registry's header, name its format with --decode", err)
}

// hasControls reports whether UTF-8 begins like no text, as Protobuf and Avro with small numbers do. Logs may have colors.
func hasControls(data []byte) bool {
	const start = 64
	isOdd := func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != '\x1b' }
	return slices.ContainsFunc(data[:min(len(data), start)], isOdd)
}

// warnOfPacked is called with a parser at a google.protobuf.Any whose content isn't decoded.
func (in *input) warnOfPacked(r *batch.Record, p parser) {
	if in.condition.packed.Load() != nil {
		return
	}
	url := fmt.Sprint(p.value(nil).(map[string]any)["@type"])
	warning := fmt.Errorf("--where can't look into a google.protobuf.Any of the type %.200q, first seen in %s at offset %d: "+
		"the schema lacks that type, or it doesn't fit; import its file in the schema, or in the file for --decode",
		url[strings.LastIndexByte(url, '/')+1:], in.format.TopicPartition, r.Offset)
	in.condition.packed.CompareAndSwap(nil, &warning)
}
