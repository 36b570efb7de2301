package fs

// A program may truncate write.blob, and then open it again to write. That means one record, and no empty one besides.
// All other open files are records of their own.

// isNestedIn reports whether the same thread has opened another file, and not closed it yet, as the cp of uutils does.
func (h *writeHandle) isNestedIn(o *writeHandle) bool {
	return o.by.Opener == h.by.Opener && !o.idle.Load()
}

// isOnNodeOf reports whether another file has the same node, as after an open of /dev/stdout.
func (h *writeHandle) isOnNodeOf(o *writeHandle) bool { return o.n == h.n }

// replaceEmptyBlobs notes that the value takes the place of matching files, unless they get one of their own.
func (h *writeHandle) replaceEmptyBlobs(matches func(*writeHandle) bool) {
	for _, o := range h.n.m.writing.openedBefore(h) {
		if matches(o) && o.size.Load() == 0 && o.replacedBy.Load() == nil {
			name := h.by.Opener.Program().Name
			o.replacedBy.Store(&name)
		}
	}
}

// dropsEmptyValue reports whether another open file has taken the place of this one. It warns if that may lose a record.
func (h *writeHandle) dropsEmptyValue() bool {
	if _, isKey := h.w.(*keyWriter); isKey { // as in an ordinary file, a write outlasts an earlier truncation
		return h.n.m.writing.rewritten(h)
	}
	by := h.replacedBy.Load()
	if by != nil && *by != "cp" {
		h.Warn(0, "no empty value was stored", "the program has opened the file again, and written there; "+
			"for an empty record, close the empty file first")
	}
	return by != nil
}

// openedBefore returns the earlier handles that the process of a handle has for its file.
func (w *writeHandles) openedBefore(h *writeHandle) (earlier []*writeHandle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for o := range h.file.open {
		if h.by.Process != 0 && o.by.Process == h.by.Process && o.openedAt < h.openedAt {
			earlier = append(earlier, o)
		}
	}
	return earlier
}
