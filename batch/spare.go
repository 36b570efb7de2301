package batch

import (
	"unsafe"
	"weak"
)

// spare is a released buffer. The next garbage collection frees it, unless a decoder reuses it.
type spare struct {
	start weak.Pointer[byte]
	size  int
}

func newSpare(buf []byte) spare { return spare{weak.Make(unsafe.SliceData(buf)), cap(buf)} }

// bytes returns the whole buffer, or nil if it was freed.
func (s spare) bytes() []byte {
	start := s.start.Value()
	if start == nil {
		return nil
	}
	return unsafe.Slice(start, s.size)
}
