package login

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// In loaded properties, each option of jaasKey has a key of its own, with the prefix jaas.
const jaasKey, jaas = "sasl.jaas.config", "sasl.jaas.config option "

// The tokens of a JAAS entry. Comments count as space.
const (
	jaasSpace = `(?:\s|//.*(?:\n|$)|/\*(?:[^*]|\*+[^*/])*\*+/)`
	jaasWord  = `[^\s=;"'/]+`
	jaasValue = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + jaasWord
)

var (
	jaasModule  = lazy.Regexp(`^` + jaasSpace + `*` + jaasWord + jaasSpace + `+(?i:required|requisite|sufficient|optional)\b`)
	jaasOption  = lazy.Regexp(`^` + jaasSpace + `*(` + jaasValue + `)` + jaasSpace + `*=` + jaasSpace + `*(` + jaasValue + `)`)
	jaasEnd     = lazy.Regexp(`^` + jaasSpace + `*;` + jaasSpace + `*`)
	jaasComment = lazy.Regexp(`("(?:[^"\\]|\\.)*")|//.*|/\*(?:[^*]|\*+[^*/])*\*+/`) // or else a string, which stays
	jaasClient  = lazy.Regexp(`(?:^|[\s;])KafkaClient` + jaasSpace + `*\{((?:` + jaasSpace + `|` + jaasValue + `|=)*;)`)
	jaasEscape  = lazy.Regexp(`\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)
)

// addJAAS adds the options of sasl.jaas.config. Like Kafka's tools, it otherwise reads the file that KAFKA_OPTS names.
func (p Properties) addJAAS(seen *stamps) error {
	name, advice := jaasKey, `write MODULE required username="..." password="..."; on one line, or end each line with a backslash`
	usesSASL := strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL")
	if path := javaOption("java.security.auth.login.config"); path != "" && usesSASL && p.First(jaasKey, "sasl.mechanisms", "sasl.username") == "" {
		name, advice = "java.security.auth.login.config in KAFKA_OPTS", "write KafkaClient { MODULE required name=value; };"
		seen.add(path)
		text, err := usertext.ReadFile(path, usertext.MaxSettings)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if m := jaasClient().FindSubmatch(jaasComment().ReplaceAll(text, []byte("$1"))); m != nil { // a broker's file has none
			p[jaasKey] = string(m[1])
		}
	}
	if p[jaasKey] == "" {
		return nil
	}
	options, err := parseJAAS(p[jaasKey])
	if err != nil && (usesSASL || p["security.protocol"] == "") {
		return fmt.Errorf("%s: %w; %s", name, err, advice)
	}
	for option, value := range options {
		p[jaas+option] = value
	}
	return nil
}

// javaOption returns a system property that Kafka's tools would get from KAFKA_OPTS, or "".
func javaOption(name string) (value string) {
	for word := range strings.FieldsSeq(os.Getenv("KAFKA_OPTS")) {
		if rest, ok := strings.CutPrefix(word, "-D"+name+"="); ok {
			value = strings.TrimPrefix(strings.Trim(rest, `="'`), "file:")
		}
	}
	return value
}

// parseJAAS returns the options of a JAAS entry, which has this form:
//
//	module flag name="value" ...;
//
// Its errors don't quote the text, which contains a password.
func parseJAAS(text string) (map[string]string, error) {
	at := len(jaasModule().FindString(text))
	if at == 0 {
		return nil, errors.New("expected a login module and a control flag")
	}
	options := map[string]string{}
	for {
		match := jaasOption().FindStringSubmatch(text[at:])
		if match == nil {
			break
		}
		options[unquoteJAAS(match[1])] = unquoteJAAS(match[2])
		at += len(match[0])
	}
	end := jaasEnd().FindString(text[at:])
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
	return jaasEscape().ReplaceAllStringFunc(token[1:len(token)-1], func(escape string) string {
		if code, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
			return string(rune(code))
		}
		if i := strings.IndexByte("abfnrtv", escape[1]); i >= 0 {
			return "\a\b\f\n\r\t\v"[i : i+1]
		}
		return escape[1:]
	})
}
