package load

import "klogfs/internal/source/recent"

// checkSchemas warns if the input begins with plain JSON, and the topic's values have schemas. It looks at lines before they are encoded.
func (e *encoder) checkSchemas(c chunk) {
	if e.areSchemasChecked || e.to.look == nil {
		return
	}
	end := recent.PlainJSON(&e.opts.Syntax, c.text)
	if end == 0 {
		return
	}
	e.areSchemasChecked = true
	_, rest := c.cut(c.startOfLine(end))
	w := recent.SchemasWarning
	message := warningText(c.in, rest.firstLine(), w.Message, w.Advice.ForCommand())
	e.to.look.Check(func(newest []recent.Record) {
		if recent.HaveSchemas(newest) {
			e.opts.Warn(message)
		}
	})
}
