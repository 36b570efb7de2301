package schema

import (
	"encoding/binary"
	"slices"

	"klogfs/batch"
)

// IsMirrorMakers reports whether a record is one of MirrorMaker's heartbeats, checkpoints or offset syncs. Their keys begin
// with a length of two bytes, and their values with a version or an offset, which both look like an ID. Users choose the
// names of these topics, so only the records tell.
func IsMirrorMakers(r *batch.Record) bool {
	const version, long, partition = 2, 8, 4
	rest, ok := cutName(r.Key)
	if !ok || len(r.Value) < version+long {
		return false
	}
	if len(rest) == partition && len(r.Value) == 2*long { // a topic and a partition; two offsets
		return true
	}
	if rest, ok = cutName(rest); !ok || binary.BigEndian.Uint16(r.Value) != 0 {
		return false
	}
	if len(rest) == 0 { // two clusters; a time
		return len(r.Value) == version+long
	}
	const metadata = version + 2*long + 2 // a group, a topic and a partition; two offsets and a string
	return len(rest) == partition && len(r.Value) >= metadata && int(binary.BigEndian.Uint16(r.Value[metadata-2:])) == len(r.Value)-metadata
}

// cutName returns what follows a short name in Kafka's protocol. An ID below 2¹⁶ would be an empty one.
func cutName(b []byte) (rest []byte, ok bool) {
	if len(b) < 2 || b[0] != 0 || b[1] == 0 || int(b[1]) > len(b)-2 {
		return nil, false
	}
	name, rest := b[2:2+int(b[1])], b[2+int(b[1]):]
	return rest, !slices.ContainsFunc(name, func(c byte) bool { return c < ' ' })
}
