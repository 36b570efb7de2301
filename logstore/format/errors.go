package format

import (
	"bytes"
	"errors"
	"fmt"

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

// decodedProblem returns the problem of a line in the format Decoded. If a separator has cut the JSON, that is the cause.
func (p *Parser) decodedProblem(s *Syntax, cause error) *diagnose.Problem {
	key, value := s.cutKey(p.line)
	problem := valueProblem(cause, len(p.line)-len(value))
	if errors.Is(cause, ErrNoSchema) {
		return problem
	}
	if cut := diagnose.CutKey(p.line, len(key), s.Separator); cut.Message != "" {
		return &diagnose.Problem{Byte: len(key) + 1, Reason: cut.Message, Advice: cut.Advice, Err: cause}
	}
	if problem.Byte > 0 && problem.Byte <= len(p.line) {
		problem.Advice = p.jsonAdvice(problem.Byte-1, problem.Advice)
	}
	if bytes.HasPrefix(value, []byte(`"{""`)) || bytes.HasPrefix(value, []byte(`"[{""`)) {
		problem.Reason = "the JSON has the quotes of a CSV file"
		problem.Advice = diagnose.Always("save the file without them, or export the column with DuckDB")
	}
	return problem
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
