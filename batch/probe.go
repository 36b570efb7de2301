package batch

import "encoding/binary"

// A Probe looks for records with a field that may not be text.
type Probe struct {
	// Keys and Values select the fields that must not begin with the byte 0 or 1.
	Keys, Values bool
	// KeyHeader and ValueHeader are the names of headers that also count for these fields.
	KeyHeader, ValueHeader string
}

// MayFind reports whether a probe may find one of the unread records. It returns true if it can't tell, as for a damaged record. It
// is much faster than Next, because it checks nothing, and only the length of a record leads to the next one.
func (rs *Records) MayFind(p *Probe) bool {
	b := rs.b
	for at := rs.at; at < len(b); {
		size, body := lengthOrNull(b, at)
		if size <= 0 {
			return true
		}
		end := body + size
		keyLength := afterVarint(b, afterVarint(b, body+1)) // after the attributes, the timestamp and the offset
		size, key := lengthOrNull(b, keyLength)
		isKeyProbed := p.Keys && size > 0
		if isKeyProbed && beginsLow(b, key) {
			return true
		}
		valueLength := key + max(size, 0)
		size, value := lengthOrNull(b, valueLength)
		if p.Values && size > 0 && beginsLow(b, value) {
			return true
		}
		headers := value + max(size, 0)
		if headers+1 != end && p.mayFindHeader(b, headers, end) {
			return true
		}
		if headers+1 == end {
			end = skipAlike(b, at, end, shape{body - at, keyLength - at, key - at, valueLength - at, value - at}, isKeyProbed)
		}
		at = end
	}
	return rs.stream != nil
}

// A shape has the positions of the fields in a record without headers.
type shape struct{ body, keyLength, key, valueLength, value int }

// skipAlike passes the records that have the shape of the one at model, and whose value doesn't begin with 0 or 1. If the key is probed,
// neither may that. Most neighbors are such, and comparing them takes half the time of parsing.
func skipAlike(b []byte, model, at int, s shape, isKeyProbed bool) int {
	limit := len(b) - s.valueLength - 8
	valueWidth := s.value - s.valueLength
	deltas := s.body + 1 // the head of a record is from there up to its key
	if at >= limit || s.key-deltas > 8 || s.body > 2 || valueWidth > 2 {
		return at
	}
	// The widths of the numbers must be the same, and so must the length of the key.
	headMask := (0x8080808080808080 | ^uint64(0)<<(8*(s.keyLength-deltas))) & (1<<(8*(s.key-deltas)) - 1)
	head := binary.LittleEndian.Uint64(b[model+deltas:]) & headMask
	sizeMask := uint32(0x8080) >> (8 * (2 - s.body))
	sizeHead := binary.LittleEndian.Uint32(b[model:]) & sizeMask
	valueMask := uint32(0x8080) >> (8 * (2 - valueWidth))
	valueHead := binary.LittleEndian.Uint32(b[model+s.valueLength:]) & valueMask
	sizeHigh, valueHigh := uint32(s.body-1)*0x3f80, uint32(valueWidth-1)*0x3f80
	firstByte := uint32(0xfe) << (8 * valueWidth)
	rest := 2 * (s.value - s.body + 1) // as varints count
	for at < limit {
		length := binary.LittleEndian.Uint32(b[at : at+4])
		h := binary.LittleEndian.Uint64(b[at+deltas : at+deltas+8])
		v := binary.LittleEndian.Uint32(b[at+s.valueLength : at+s.valueLength+4])
		size := int(length&0x7f | length>>1&sizeHigh)
		isAlike := length&sizeMask == sizeHead && h&headMask == head && v&valueMask == valueHead && size == int(v&0x7f|v>>1&valueHigh)+rest
		if !isAlike || v&firstByte == 0 || isKeyProbed && b[at+s.key] <= 1 {
			break
		}
		at += s.body + size>>1
	}
	return at
}

// mayFindHeader looks at the headers of a record, which begin with their number.
func (p *Probe) mayFindHeader(b []byte, at, end int) bool {
	if end > len(b) {
		return true
	}
	for at = afterVarint(b, at); at < end; {
		size, name := lengthOrNull(b, at)
		at = name + size
		if size < 0 || at > end {
			return true
		}
		if p.Keys && string(b[name:at]) == p.KeyHeader || p.Values && string(b[name:at]) == p.ValueHeader {
			return true
		}
		size, at = lengthOrNull(b, at)
		at += max(size, 0)
	}
	return at != end
}

func beginsLow(b []byte, at int) bool { return at >= len(b) || b[at] <= 1 }

func afterVarint(b []byte, at int) int {
	for at < len(b) && b[at] >= 0x80 {
		at++
	}
	return at + 1
}

// lengthOrNull decodes a varint, and returns the position after it. For an invalid one, it returns −1 and a position after b.
func lengthOrNull(b []byte, at int) (length, next int) {
	var u uint
	for shift := uint(0); shift < 28 && at < len(b); shift += 7 { // no sum of such lengths overflows
		c := b[at]
		at++
		u |= uint(c&0x7f) << shift
		if c < 0x80 {
			return int(u>>1) ^ -int(u&1), at
		}
	}
	return -1, len(b) + 1
}
