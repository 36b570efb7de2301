package diagnose

import (
	"bytes"
	"unicode/utf8"
)

// NotUTF8 is the reason and the advice for text in another encoding.
const NotUTF8 = "the text is not UTF-8; convert it with iconv, such as iconv -f WINDOWS-1252 -t UTF-8 for a file from Excel"

// jsonMistakes has what people type or paste into JSON.
var jsonMistakes = []struct{ start, advice string }{
	{"```", "remove the code fence of Markdown"},
	{"//", "remove the comment, because JSON has none"},
	{"/*", "remove the comment, because JSON has none"},
	{"# ", "remove the comment, because JSON has none"},
	{"'", `JSON has only double quotes; in Python, print it with json.dumps`},
	{"“", `replace the typographic quotes with "`},
	{"\u00a0", "replace the no-break space with a space"},
}

// JSONAdvice returns what to do about the text at which JSON stops being valid, or "".
func JSONAdvice(rest []byte) string {
	for _, m := range jsonMistakes {
		if bytes.HasPrefix(rest, []byte(m.start)) {
			return m.advice
		}
	}
	afterComma, hasComma := bytes.CutPrefix(rest, []byte(","))
	afterComma = bytes.TrimLeft(afterComma, space)
	if hasComma && len(afterComma) > 0 && isOneOf(afterComma[0], "}]") {
		return "remove the comma before the closing bracket"
	}
	if r, size := utf8.DecodeRune(rest); r == utf8.RuneError && size == 1 {
		return NotUTF8
	}
	return ""
}
