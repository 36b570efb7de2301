package where

import (
	"fmt"
	"strings"
)

// A wrapper puts filters before the input and the arguments of some of gojq's functions.
type wrapper struct {
	// names is separated by spaces.
	names, input string
	arguments    []string
}

const asNumber = "_where_number"

func wrappers() []wrapper {
	return []wrapper{
		// These take a decimal for a number.
		{"tonumber isnan isinfinite isfinite isnormal gmtime localtime todate todateiso8601 " +
			"sqrt cbrt exp exp2 exp10 expm1 log log2 log10 log1p logb frexp modf significand gamma tgamma lgamma erf erfc j0 j1 y0 y1 " +
			"sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh", asNumber, nil},
		{"range", ".", []string{asNumber}},
		{
			"range pow atan2 copysign drem fdim fmax fmin fmod hypot jn yn nextafter nexttoward remainder ldexp scalb scalbln",
			".",
			[]string{asNumber, asNumber},
		},
		{"range fma", ".", []string{asNumber, asNumber, asNumber}},

		// These can make a huge value in one step.
		{"tostring", "_where_ordinary", nil},
		{"tojson flatten", "_where_checked", nil},
		{"flatten format", "_where_checked", []string{"."}},
		{"transpose", "_where_matrix", nil},
		{"setpath", ".", []string{"_where_path", "."}},
		{"strftime strflocaltime", asNumber, []string{"_where_pieces"}},
		{"explode fromjson", "_where_pieces", nil},
		{"split splits scan match capture", "_where_pieces", []string{"."}},
		{"split splits scan match capture", "_where_pieces", []string{".", "."}},
		{"sub gsub", "_where_pieces", []string{".", "_where_replacement"}},
		{"sub gsub", "_where_pieces", []string{".", "_where_replacement", "."}},
	}
}

// definitions returns the wrapper in jq's language.
func (w wrapper) definitions() string {
	var parameters, filtered []string
	for i, filter := range w.arguments {
		parameters = append(parameters, fmt.Sprintf("a%d", i))
		filtered = append(filtered, fmt.Sprintf("a%d | %s", i, filter))
	}
	var text strings.Builder
	for name := range strings.FieldsSeq(w.names) {
		fmt.Fprintf(&text, "def _jq_%[1]s%[2]s: %[1]s%[2]s; def %[1]s%[2]s: %[3]s | _jq_%[1]s%[4]s;\n",
			name, argumentList(parameters), w.input, argumentList(filtered))
	}
	return text.String()
}

func argumentList(arguments []string) string {
	if len(arguments) == 0 {
		return ""
	}
	return "(" + strings.Join(arguments, "; ") + ")"
}
