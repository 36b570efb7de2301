package format

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"klogfs/internal/test/fixture"
)

// The tests in this file compare each escape with the standard library.

// unquoted returns the bytes of a string in Go, whose escapes \b \f \n \r \t \v \\ \ooo and \xHH are those of PostgreSQL's COPY.
func unquoted(text string) (string, error) { return strconv.Unquote(`"` + text + `"`) }

// A number may have fewer digits than Go demands, and ends after three octal or two hexadecimal ones.
func TestReadTSVEscapes(t *testing.T) {
	inGo := map[string]string{}
	for c := range 512 {
		full := fmt.Sprintf(`\%03o`, c)
		inGo[full+"7"] = full + "7"
		inGo[fmt.Sprintf(`\%o`, c)] = full
		inGo[fmt.Sprintf(`\%02o8`, c)] = full + "8"
	}
	for c := range 256 {
		full := fmt.Sprintf(`\x%02x`, c)
		inGo[full+"f"] = full + "f"
		inGo[fmt.Sprintf(`\x%X`, c)] = full
		inGo[fmt.Sprintf(`\x%xg`, c)] = full + "g"
	}
	for c := ' '; c <= '~'; c++ {
		if !strings.ContainsRune(`01234567a"`, c) { // only Go has the last two
			inGo[`\`+string(c)+"z"] = `\` + string(c) + "z"
		}
	}
	for text, same := range inGo {
		want, wantErr := unquoted(same)
		r, err := parsed(TSV, text+"\t"+text)
		if (err != nil) != (wantErr != nil) || err == nil && (string(r.Key) != want || string(r.Value) != want) {
			t.Errorf("%s: got %q and %q, %v; want %q, %v", text, r.Key, r.Value, err, want, wantErr)
		}
	}
}

// Each pair of bytes is written so that others read it, both in the part of a field that is handled by words and in the rest.
func TestWriteEscapes(t *testing.T) {
	for pair := range 1 << 16 {
		data := []byte{byte(pair >> 8), byte(pair), '7', 'a', 'b', 'c', 'd', 'e', 'f', byte(pair >> 8), byte(pair)}
		var w textWriter
		w.tsvField(data)
		got, err := unquoted(strings.ReplaceAll(string(w.b), `"`, `\"`))
		if err != nil || got != string(data) || !utf8.Valid(w.b) || bytes.ContainsAny(w.b, "\t\r\n") {
			t.Fatalf("%q in TSV: %q is read as %q, %v", data, w.b, got, err)
		}
		var text string
		var binary struct{ Base64 []byte }
		printed := AppendJSONBytes(nil, data)
		if utf8.Valid(data) {
			err = json.Unmarshal(printed, &text)
		} else {
			err = json.Unmarshal(printed, &binary)
		}
		if err != nil || text+string(binary.Base64) != string(data) {
			t.Fatalf("%q in JSON: %s is read as %q or %q, %v", data, printed, text, binary.Base64, err)
		}
	}
}

// Half of a surrogate pair is refused, where encoding/json puts U+FFFD.
func TestReadJSONEscapes(t *testing.T) {
	var texts []string
	for c := range 1 << 16 {
		texts = append(texts, fmt.Sprintf([]string{`\u%04x0`, `\u%04XF`}[c%2], c))
	}
	for r := rune(0x10000); r <= utf8.MaxRune; r += 1023 { // each high surrogate and each low one
		high, low := utf16.EncodeRune(r)
		texts = append(texts, fmt.Sprintf(`\u%x\u%X`, high, low), fmt.Sprintf(`\u%x\u%x`, low, high), fmt.Sprintf(`\u%x\u0041`, high))
	}
	for c := range rune(utf8.RuneSelf) {
		texts = append(texts, `\`+string(c), `\u00e`+string(c))
	}
	for _, text := range texts {
		var want string
		err := json.Unmarshal([]byte(`"`+text+`"`), &want)
		isValid := err == nil && (!strings.Contains(want, "\ufffd") || text == `\uFFFDF`)
		r, err := parsed(JSONL, `{"value":"`+text+`"}`)
		if (err == nil) != isValid || isValid && string(r.Value) != want {
			t.Errorf("%s: got %q, %v; want %q", text, r.Value, err, want)
		}
	}
}

// The base64 command breaks its lines, and PHP escapes each slash. Another alphabet, or a lack of padding, is refused.
func TestReadBase64(t *testing.T) {
	all := make([]byte, 256)
	for c := range all {
		all[c] = byte(c)
	}
	texts := []string{`\/w==`, `AAAA\nAAAA\n`, "/w", "_w==", "/w==/w==", "/w= =", "="}
	for n := range all {
		texts = append(texts, base64.StdEncoding.EncodeToString(all[n:]))
	}
	for _, text := range texts {
		var want []byte
		wantErr := json.Unmarshal([]byte(`"`+text+`"`), &want)
		r, err := parsed(JSONL, `{"value":{"base64":"`+text+`"}}`)
		if (err != nil) != (wantErr != nil) || err == nil && !bytes.Equal(r.Value, want) {
			t.Errorf("%s: got %q, %v; want %q, %v", text, r.Value, err, want, wantErr)
		}
	}
}

// In binary data, TSV keeps the valid characters, wherever they begin in a word.
func TestCharactersInBinaryTSV(t *testing.T) {
	rng := fixture.Rand(1)
	parts := []string{"a", "\x00", "é", "€", "🙂", "\xff", "\x80", "\xc0\x80", "\xe2\x82", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xf0\x9f"}
	for range 20_000 {
		var data, want []byte
		for range rng.IntN(14) {
			data = append(data, parts[rng.IntN(len(parts))]...)
		}
		for rest := data; len(rest) > 0; {
			r, size := utf8.DecodeRune(rest)
			if r == utf8.RuneError {
				want = fmt.Appendf(want, `\x%02X`, rest[0])
			} else {
				want = append(want, rest[:size]...)
			}
			rest = rest[size:]
		}
		if got := appendBinaryTSV(nil, data); !bytes.Equal(got, want) {
			t.Fatalf("%q becomes %q, want %q", data, got, want)
		}
	}
}
