package where

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"klogfs/internal/base/usertext"
)

// shown returns a part of an expression for a message.
func shown(text string) string {
	const most = 120
	return "`" + usertext.Escape(usertext.Clip(text, most)) + "`"
}

// place says where a byte of an expression is.
func place(text string, at int) string {
	switch at = min(max(at, 0), len(text)); at {
	case 0:
		return "at the start of " + shown(text)
	case len(text):
		return "at the end of " + shown(text)
	}
	return "after " + shown(text[:at])
}

func explainSyntax(text string, err error) error {
	syntax, ok := errors.AsType[*gojq.ParseError](err)
	if !ok {
		return fmt.Errorf("%s: %w", shown(text), err)
	}
	at, advice := min(max(syntax.Offset-len(syntax.Token), 0), len(text)), ""
	switch {
	case syntax.Token == "=":
		advice = ": compare with ==, !=, <= or >="
	case syntax.Token == "'":
		advice = ": put strings in double quotes"
	case syntax.Token == "&" || syntax.Token == "!" || syntax.Token == "|" && strings.HasSuffix(text[:at], "|"):
		advice = `: write "A and B", "A or B" and "A | not"`
	}
	return fmt.Errorf("%s %s%s", usertext.Escape(err.Error()), place(text, at), advice)
}

// explainCompile adds the place of an unknown name. The compiler's errors have neither a type nor a position.
func explainCompile(text string, err error) error {
	message := usertext.Escape(err.Error())
	_, unknown, ok := strings.Cut(message, " not defined: ")
	if !ok {
		return fmt.Errorf("%s in %s", message, shown(text))
	}
	name, arguments, _ := strings.Cut(unknown, "/")
	at, advice := 0, ""
	// The first alternative skips strings.
	for _, m := range regexp.MustCompile(`"(?:\\.|[^"\\])*"|(?:^|[^\w.$])(`+regexp.QuoteMeta(name)+`)\b`).FindAllStringSubmatchIndex(text, -1) {
		if m[2] >= 0 {
			at = m[2]
			break
		}
	}
	switch {
	case arguments != "0":
	case slices.Contains(recordFields, name):
		advice = ": write ." + name
	case strings.HasSuffix(text[:at], "-"):
		advice = `: put a name with a hyphen in quotes, as in .headers."trace-id"`
	default:
		advice = fmt.Sprintf(": a string is %q, a field is .value.%s, and the shell needs single quotes around the expression", name, name)
	}
	if at == 0 {
		return fmt.Errorf("%s in %s%s", message, shown(text), advice)
	}
	return fmt.Errorf("%s %s%s", message, place(text, at), advice)
}

// findSlip returns an error for a valid query that would select all records or none, whatever they contain.
func findSlip(text string, q *gojq.Query, record *shape) error {
	if testsAssignment(q) {
		return fmt.Errorf("%s has an assignment, which is always true: compare with ==", shown(text))
	}
	for _, f := range record.fields {
		if slices.Contains(recordFields, f.name) {
			continue
		}
		index := (&gojq.Index{Str: &gojq.String{Str: f.name}}).String()
		if regexp.MustCompile(`^[A-Za-z_]\w*$`).MatchString(f.name) {
			index = "." + f.name
		}
		meant := ".value" + index
		if f.name == "decoded" { // as records.jsonl has it
			meant = ".value or .key, which are decoded"
		} else if near := usertext.NearMiss(f.name, recordFields); near != "" {
			meant = "." + near + " or " + meant
		}
		return fmt.Errorf("%s: a record has no field %s, only .%s: did you mean %s?",
			shown(text), usertext.Escape(index), strings.Join(recordFields, ", ."), usertext.Escape(meant))
	}
	return nil
}

// testsAssignment reports whether the result of an assignment decides a condition.
func testsAssignment(q *gojq.Query) bool {
	switch t := q.Term; {
	case q.Op == gojq.OpAssign:
		return true
	case q.Op == gojq.OpPipe:
		left, right := plainTerm(q.Left), plainTerm(q.Right)
		isTested := left != nil && isCall(left.Func, "select", 1) || right != nil && isCall(right.Func, "not", 0)
		return isTested && testsAssignment(q.Left) || testsAssignment(q.Right)
	case q.Op == gojq.OpAnd || q.Op == gojq.OpOr || q.Op == gojq.OpComma:
		return testsAssignment(q.Left) || testsAssignment(q.Right)
	case t == nil || len(t.SuffixList) > 0:
		return false
	case t.Type == gojq.TermTypeQuery:
		return testsAssignment(t.Query)
	case t.Type == gojq.TermTypeIf:
		return testsAssignment(t.If.Cond)
	case t.Type == gojq.TermTypeFunc && len(t.Func.Args) > 0 && slices.Contains([]string{"select", "any", "all"}, t.Func.Name):
		return testsAssignment(t.Func.Args[len(t.Func.Args)-1])
	}
	return false
}
