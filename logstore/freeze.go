package logstore

// Freeze makes the directory consistent, and keeps it so while snapshot runs. The caller must not append, truncate,
// delete records or change topics meanwhile. The cleaner may run: Freeze waits only while it renames files. After an
// error, snapshot wasn't called.
//
// In a bucket, such a state can be opened without reading any records.
func (m *Mirror) Freeze(snapshot func()) error {
	s, d := m.s, m.s.dirs[0]
	d.Changes.Lock()
	defer d.Changes.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	for _, p := range s.catalog.all() {
		if err := p.WriteSummary(); err != nil {
			return err
		}
	}
	if err := m.Sync(); err != nil {
		return err
	}
	if err := s.writeCheckpoints(d); err != nil {
		return err
	}
	if err := d.WriteCleaned(); err != nil {
		return err
	}
	snapshot()
	return nil
}
