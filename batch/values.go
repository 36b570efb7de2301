package batch

// AppendValues appends the values of all records whose offset is at least from, each with a
// newline. A null value is empty. If a record is damaged, it returns a *CorruptionError and
// the original dst. It starts at the first record, whatever Next has returned, and
// allocates only to grow dst.
func (rs *Records) AppendValues(dst []byte, from int64) ([]byte, error) {
	start := len(dst)
	rs.Reset()
	if from <= rs.Header.BaseOffset {
		dst = rs.appendShortValues(dst)
	}
	var r Record
	for rs.Next(&r) {
		if r.Offset >= from {
			dst = append(append(dst, r.Value...), '\n')
		}
	}
	err := rs.err
	rs.Reset()
	if err != nil {
		return dst[:start], err
	}
	return dst, nil
}

// appendShortValues is the fast path of AppendValues. It stops at the first record that has headers, a long number or damage. It makes
// the checks of Next, but needs no call and no timestamp.
func (rs *Records) appendShortValues(dst []byte) []byte {
	const longestTimestamp = 8 // bytes that can't overflow
	b, at, last, seen := rs.b, rs.at, int(rs.last), rs.seen
	for most := int(rs.Header.LastOffsetDelta); seen < rs.Header.Count; seen++ {
		size, attributes := shortVarint(b, at)
		end := attributes + size
		p := afterVarint(b, attributes+1)
		isShort := p-attributes <= 1+longestTimestamp
		delta, p := shortVarint(b, p)
		keyLen, p := shortVarint(b, p)
		valueLen, p := shortVarint(b, p+max(keyLen, 0))
		isWhole := p+max(valueLen, 0)+1 == end && end <= len(b) && b[end-1] == 0 && keyLen >= -1 && valueLen >= -1
		if !isShort || !isWhole || delta <= last || delta > most {
			break
		}
		dst = append(dst, b[p:end]...) // one byte of the headers makes room for the newline
		dst[len(dst)-1] = '\n'
		at, last = end, delta
	}
	rs.at = at
	rs.last = int32(last)
	rs.seen = seen
	return dst
}
