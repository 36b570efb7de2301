package logstore

// Freeze makes the directory consistent, and keeps it so while snapshot runs. The caller must not append, truncate,
// delete records or change topics meanwhile. After an error, snapshot wasn't called.
func (m *Mirror) Freeze(snapshot func()) error {
	if err := m.Sync(); err != nil {
		return err
	}
	snapshot()
	return nil
}
