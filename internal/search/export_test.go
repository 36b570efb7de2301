package search

// MemoryInUse returns how many bytes the jobs of the last round have not given back.
func (s *Search) MemoryInUse() int64 {
	if s.memory == nil {
		return 0
	}
	return s.memory.used.Load()
}

// SpillSize returns the size that the temporary file of the last round has reached.
func (s *Search) SpillSize() int64 { return s.memory.spill.size }
