package batch

// AppendValues appends the values of all records whose offset is at least from, each with a
// newline. A null value is empty. If a record is damaged, it returns a *CorruptionError and
// the original dst. It starts at the first record, whatever Next has returned, and
// allocates only to grow dst.
func (rs *Records) AppendValues(dst []byte, from int64) ([]byte, error) {
	start := len(dst)
	rs.Reset()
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
