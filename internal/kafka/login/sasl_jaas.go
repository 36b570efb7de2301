package login

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// The tokens of a JAAS entry. Comments count as space.
const (
	jaasSpace = `(?:\s|//.*(?:\n|$)|/\*(?:[^*]|\*+[^*/])*\*+/)`
	jaasWord  = `[^\s=;"'/]+`
	jaasValue = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + jaasWord
)

var (
	jaasModule = regexp.MustCompile(`^` + jaasSpace + `*` + jaasWord + jaasSpace + `+(?i:required|requisite|sufficient|optional)\b`)
	jaasOption = regexp.MustCompile(`^` + jaasSpace + `*(` + jaasValue + `)` + jaasSpace + `*=` + jaasSpace + `*(` + jaasValue + `)`)
	jaasEnd    = regexp.MustCompile(`^` + jaasSpace + `*;` + jaasSpace + `*`)
	jaasEscape = regexp.MustCompile(`\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)
)

// parseJAAS returns the options of a JAAS entry, which has this form:
//
//	module flag name="value" ...;
//
// Its errors don't quote the text, which contains a password.
func parseJAAS(text string) (map[string]string, error) {
	at := len(jaasModule.FindString(text))
	if at == 0 {
		return nil, errors.New("expected a login module and a control flag")
	}
	options := map[string]string{}
	for {
		match := jaasOption.FindStringSubmatch(text[at:])
		if match == nil {
			break
		}
		options[unquoteJAAS(match[1])] = unquoteJAAS(match[2])
		at += len(match[0])
	}
	end := jaasEnd.FindString(text[at:])
	if end == "" {
		return nil, fmt.Errorf("byte %d: expected an option or a semicolon", at)
	}
	if at+len(end) < len(text) {
		return nil, errors.New("unexpected text after the semicolon")
	}
	return options, nil
}

// unquoteJAAS decodes a token as Java's StreamTokenizer does, which Kafka uses.
func unquoteJAAS(token string) string {
	if token[0] != '"' && token[0] != '\'' {
		return token
	}
	return jaasEscape.ReplaceAllStringFunc(token[1:len(token)-1], func(escape string) string {
		if code, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
			return string(rune(code))
		}
		if i := strings.IndexByte("abfnrtv", escape[1]); i >= 0 {
			return "\a\b\f\n\r\t\v"[i : i+1]
		}
		return escape[1:]
	})
}
