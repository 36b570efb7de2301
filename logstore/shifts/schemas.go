package shifts

import "klogfs/logstore/format"

// matcher is format.Schemas that can compare answers without asking which build of klogfs has saved them.
type matcher interface{ Matches(answers string) bool }

// SchemaChanges returns how often other schemas have changed the text of a formatter. current is false if newer
// schemas have replaced those of the formatter. It may wait for schemas.
func (f *File) SchemaChanges(of format.Formatter) (changes int64, current bool) {
	if of.Schemas == nil {
		return 0, true
	}
	f.mu.Lock()
	answers, compared := f.history.Schemas, f.edition >= of.Edition()
	f.mu.Unlock()
	same := compared || answers == "" || matches(of.Schemas, answers)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.edition < of.Edition() {
		f.edition = of.Edition()
		if !same {
			f.history.SchemaChanges++
			f.outdated = true
		}
	}
	f.noteAnswers(of)
	return f.history.SchemaChanges, f.edition == of.Edition()
}

func matches(s format.Schemas, answers string) bool {
	if m, ok := s.(matcher); ok {
		return m.Matches(answers)
	}
	return s.Confirm(answers)
}

// NoteAnswers saves the answers with which a formatter has made text.
func (f *File) NoteAnswers(of format.Formatter) {
	if of.Schemas != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.noteAnswers(of)
	}
}

// noteAnswers is like NoteAnswers, but the caller must hold mu.
func (f *File) noteAnswers(of format.Formatter) {
	if f.edition != of.Edition() { // older schemas no longer count, and newer ones must first be compared
		return
	}
	if answers := of.Schemas.Save(); answers != f.history.Schemas {
		f.history.Schemas = answers
		f.outdated = true
	}
	f.save()
}
