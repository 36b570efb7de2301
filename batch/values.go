package batch

import "math"

// AppendValues appends the values of all records whose offset is at least from, each with a
// newline. A null value is empty. If a record is damaged, it returns a *CorruptionError and
// the original dst. It starts at the first record, whatever Next has returned, and
// allocates only to grow dst.
func (rs *Records) AppendValues(dst []byte, from int64) ([]byte, error) {
	start := len(dst)
	first := firstDelta(rs.Header.BaseOffset, from)
	rs.Reset()
	dst = rs.appendShortValues(dst, first)
	var f fields
	for rs.next(&f) {
		if int64(f.offsetDelta) < first {
			continue
		}
		end := f.value + max(f.valueLen, 0)
		dst = append(dst, rs.b[f.value:end+1]...) // one byte of the headers makes room for the newline
		dst[len(dst)-1] = '\n'
	}
	err := rs.err
	rs.Reset()
	if err != nil {
		return dst[:start], err
	}
	return dst, nil
}

// appendShortValues is the fast path of AppendValues. It stops at the first record that parseShort doesn't know. It
// makes the same checks, but keeps the fields in registers, which is faster.
func (rs *Records) appendShortValues(dst []byte, first int64) []byte {
	b, at, last, seen := rs.b, rs.at, int(rs.last), rs.seen
	for most := int(rs.Header.LastOffsetDelta); seen < rs.Header.Count; seen++ {
		size, p := shortVarint(b, at)
		end := p + size
		_, p = shortVarint(b, p+1)
		delta, p := shortVarint(b, p)
		keyLen, p := shortVarint(b, p)
		valueLen, p := shortVarint(b, p+max(keyLen, 0))
		if p+max(valueLen, 0)+1 != end || end > len(b) || b[end-1] != 0 || keyLen < -1 || valueLen < -1 || delta <= last || delta > most {
			break
		}
		if int64(delta) >= first {
			dst = append(dst, b[p:end]...) // one byte of the headers makes room for the newline
			dst[len(dst)-1] = '\n'
		}
		at, last = end, delta
	}
	rs.at, rs.last, rs.seen = at, int32(last), seen
	return dst
}

// ValuesSize returns the number of bytes and records that AppendValues would append.
func (rs *Records) ValuesSize(from int64) (size int64, count int, err error) {
	first := firstDelta(rs.Header.BaseOffset, from)
	rs.Reset()
	var f fields
	for rs.next(&f) {
		if int64(f.offsetDelta) >= first {
			size += int64(max(f.valueLen, 0)) + 1
			count++
		}
	}
	err = rs.err
	rs.Reset()
	if err != nil {
		return 0, 0, err
	}
	return size, count, nil
}

func firstDelta(base, from int64) int64 {
	if from <= base {
		return math.MinInt64
	}
	return from - base
}

// AppendValuesUntil appends the values of the next records, each with a newline, and returns their number. It stops before a
// record that is later than a timestamp, and once dst has the length full. It is faster than Next, but may stop before any other
// record, too: the caller goes on with Next, which also finds any damage.
func (rs *Records) AppendValuesUntil(dst []byte, timestamp int64, full int) (_ []byte, count int) {
	b, at, last := rs.b, rs.at, int(rs.last)
	most := int(rs.Header.LastOffsetDelta)
	for left := int(rs.Header.Count - rs.seen); count < left && len(dst) < full; count++ {
		size, p := shortVarint(b, at)
		end := p + size
		timestampDelta, p := shortVarint(b, p+1)
		if rs.Header.Timestamp(int64(timestampDelta)) > timestamp {
			break
		}
		delta, p := shortVarint(b, p)
		keyLen, p := shortVarint(b, p)
		valueLen, p := shortVarint(b, p+max(keyLen, 0))
		if p+max(valueLen, 0)+1 != end || end > len(b) || b[end-1] != 0 || keyLen < -1 || valueLen < -1 || delta <= last || delta > most {
			break
		}
		dst = append(dst, b[p:end]...) // one byte of the headers makes room for the newline
		dst[len(dst)-1] = '\n'
		at, last = end, delta
	}
	rs.at = at
	rs.last = int32(last)
	rs.seen += int32(count)
	return dst, count
}
