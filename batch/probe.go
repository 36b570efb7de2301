package batch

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
		size, field := lengthOrNull(b, at)
		if size <= 0 {
			return true
		}
		at = field + size
		field = afterVarint(b, field+1) // the attributes and the timestamp
		field = afterVarint(b, field)   // the offset
		size, field = lengthOrNull(b, field)
		if p.Keys && size > 0 && beginsLow(b, field) {
			return true
		}
		size, field = lengthOrNull(b, field+max(size, 0))
		if p.Values && size > 0 && beginsLow(b, field) {
			return true
		}
		headers := field + max(size, 0)
		if headers+1 != at && p.mayFindHeader(b, headers, at) {
			return true
		}
	}
	return rs.stream != nil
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
