package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"uuid"

	"klogfs/internal/base/lazy"
	"klogfs/internal/schema/value"
)

// appendBytes appends a value of the type bytes or fixed, without a length.
func (b *builder) appendBytes(dst []byte, n *node, v *value.Value) ([]byte, error) {
	isString := v.Kind == value.String // a number or {"base64":…} has only one meaning
	if isString && b.avroJSON {
		return appendCharacters(dst, n, v)
	}
	out, err := appendOwnBytes(dst, n, v)
	if err != nil {
		return out, b.clues.advise(place{n, v}, err)
	}
	if b.trials == 0 && (!isString || len(v.Text) > 0) {
		b.clues.binaries = append(b.clues.binaries, place{n, v})
	}
	return out, nil
}

// appendOwnBytes is like appendBytes, for klogfs's dialect.
func appendOwnBytes(dst []byte, n *node, v *value.Value) ([]byte, error) {
	switch n.logical.form {
	case formDecimal:
		return appendDecimal(dst, n, v)
	case formBigDecimal:
		return appendBigDecimal(dst, v)
	case formUUID:
		return appendUUID(dst, n, v)
	case formDuration:
		return appendDuration(dst, n, v)
	default:
		if shapeOf(v) == shapeBinary {
			v = &v.Children[0]
		}
		out, err := v.AppendBytes(dst)
		if size := len(out) - len(dst); err == nil && n.kind == kindFixed && size != n.size {
			return dst, fmt.Errorf("expected %s, but %s has %d", describe(n), v, size)
		}
		return out, err
	}
}

func appendUUID(dst []byte, n *node, v *value.Value) ([]byte, error) {
	const usualSize = 36 // package uuid also takes other forms
	var id uuid.UUID
	if v.Kind != value.String || len(v.Text) != usualSize || id.UnmarshalText(v.Text) != nil {
		return dst, v.Expected(describe(n))
	}
	return append(dst, id[:]...), nil
}

// durationPattern matches a duration of ISO 8601. Its last group is the fraction of a second.
var durationPattern = lazy.Regexp(`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d+))?S)?)?$`)

// durationUnits says for each group whether it adds to the months, days or milliseconds, and how much.
var durationUnits = [...]struct{ part, factor uint64 }{{0, 12}, {0, 1}, {1, 7}, {1, 1}, {2, 3600_000}, {2, 60_000}, {2, 1000}, {2, 1}}

func appendDuration(dst []byte, n *node, v *value.Value) ([]byte, error) {
	groups := durationPattern().FindStringSubmatch(string(v.Text))
	if groups == nil || strings.HasSuffix(groups[0], "P") || strings.HasSuffix(groups[0], "T") {
		return dst, v.Expected(describe(n))
	}
	fraction := strings.TrimRight(groups[len(durationUnits)], "0")
	if len(fraction) > 3 {
		return dst, fmt.Errorf("%s has more than 3 digits after the point, and would be rounded", v)
	}
	groups[len(durationUnits)] = (fraction + "000")[:3]
	var parts [3]uint64
	for i, unit := range durationUnits {
		if groups[1+i] == "" {
			continue
		}
		count, err := strconv.ParseUint(groups[1+i], 10, 32)
		if parts[unit.part] += count * unit.factor; err != nil || parts[unit.part] > math.MaxUint32 {
			return dst, fmt.Errorf("%s has more than %d months, days or milliseconds", v, uint32(math.MaxUint32))
		}
	}
	for _, part := range parts {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(part))
	}
	return dst, nil
}
