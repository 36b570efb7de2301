package format

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"klogfs/internal/base/diagnose"
)

// ErrInvalidLine is returned for a line that isn't a record in the expected format.
var ErrInvalidLine = errors.New("invalid line")

// invalidLine returns ErrInvalidLine with its reason. All errors of a Parser are made here.
func invalidLine(problem *diagnose.Problem) error {
	return fmt.Errorf("%w: %w", ErrInvalidLine, problem)
}

// errorAt returns ErrInvalidLine with a position in the line and a message.
func (p *Parser) errorAt(at int, format string, args ...any) error {
	return invalidLine(diagnose.At(at, format, args...))
}

// adviseAt is like errorAt, for a message whose advice differs between a mount and klogfs produce.
func (p *Parser) adviseAt(at int, advice diagnose.Advice, format string, args ...any) error {
	problem := diagnose.At(at, format, args...)
	problem.Advice = advice
	return invalidLine(problem)
}

// jsonAdvice returns the advice for a common mistake in JSON at a position of the line, or else another one.
func (p *Parser) jsonAdvice(at int, other diagnose.Advice) diagnose.Advice {
	if advice := diagnose.JSONAdvice(p.line[at:]); advice != "" {
		return diagnose.Always(advice)
	}
	return other
}

// otherFormatAdvice returns the advice for a line that doesn't begin like JSON.
func (p *Parser) otherFormatAdvice() diagnose.Advice {
	if !bytes.ContainsAny(p.line, ",;") {
		return plainLinesAdvice
	}
	const csv = ", or " + diagnose.CSVRecipe
	return diagnose.Advice{Mount: plainLinesAdvice.Mount + csv, Command: plainLinesAdvice.Command + csv}
}

// encoderProblem returns the error of an Encoder as a problem without a position in the line.
func encoderProblem(cause error) *diagnose.Problem {
	return &diagnose.Problem{Reason: cause.Error(), Err: cause}
}

// valueProblem is like encoderProblem, but keeps a position in the value, which begins at a position of the line.
func valueProblem(cause error, valueAt int) *diagnose.Problem {
	inValue, ok := cause.(*diagnose.Problem) //nolint:errorlint // a wrapped one is about another text, such as the key
	if !ok || inValue.Byte == 0 {
		return encoderProblem(cause)
	}
	inLine := *inValue
	inLine.Byte += valueAt
	return &inLine
}

// decodedProblem is like valueProblem, and adds the advice for common mistakes in JSON.
func (p *Parser) decodedProblem(cause error, valueAt int) *diagnose.Problem {
	problem := valueProblem(cause, valueAt)
	if problem.Byte > 0 && problem.Byte <= len(p.line) {
		problem.Advice = p.jsonAdvice(problem.Byte-1, problem.Advice)
	}
	return problem
}

// notUTF8 returns the error for a line that has a byte that isn't UTF-8. binary says how the format writes such bytes.
func (p *Parser) notUTF8(binary string) error {
	at := 0
	for {
		r, n := utf8.DecodeRune(p.line[at:])
		if r == utf8.RuneError && n <= 1 {
			return p.errorAt(at, "%s, or %s", diagnose.NotUTF8, binary)
		}
		at += n
	}
}

// editedError returns the error for a line whose field "decoded" contradicts its field "key" or "value".
func editedError(field string) error {
	return invalidLine(&diagnose.Problem{Reason: fmt.Sprintf(`decoded.%[1]s differs from %[1]q, and only one can be stored; `+
		`remove the one that you haven't edited, with jq -c 'del(.%[1]s)' or 'del(.decoded.%[1]s)'. `+
		`For a record from another registry, use klogfs produce --%[1]s-schema`, field)})
}

// forceAdvice adds to a remedy how to store the line as it is.
func forceAdvice(remedy string) diagnose.Advice {
	remedy += "; to store the line as it is, "
	return diagnose.Advice{Mount: remedy + "use klogfs produce --force", Command: remedy + "add --force"}
}

var (
	plainLinesAdvice = diagnose.Advice{Mount: "write plain lines to the file write", Command: "for plain lines, use --format values"}
	wholeLinesAdvice = diagnose.Advice{Mount: "the file write stores whole lines as values", Command: "--format values stores whole lines as values"}
	commasAdvice     = diagnose.Advice{
		Mount:   "if it has commas or semicolons, save the file with tabs",
		Command: "if it has commas or semicolons, use -K , or -K ';' instead of --format tsv",
	}
	backslashAdvice = diagnose.Advice{
		Mount:   `write a backslash as \\, as jq's @tsv does, or use write.jsonl`,
		Command: `write a backslash as \\, as jq's @tsv does, or use --format jsonl`,
	}
)
