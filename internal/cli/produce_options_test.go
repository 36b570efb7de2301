package cli

import (
	"fmt"
	"strconv"
	"testing"
)

func TestParseSeparator(t *testing.T) {
	for text, want := range map[string]string{
		":": ":", "→": "→", `\t`: "\t", `;\x1F\xff;`: ";\x1f\xff;", `\x0`: "\x00", `\\t`: `\t`, `\`: `\`, `\q`: `\q`,
		"": "", `\n`: "", `\x0a`: "", `\xg`: "",
	} {
		if got, err := parseSeparator(text); (err != nil) != (want == "") || err == nil && string(got) != want {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// The escapes of -K mean what they do in Go. A backslash before another character stands for itself.
func TestSeparatorEscapes(t *testing.T) {
	inGo := map[string]string{`\t`: `\t`, `\r`: `\r`, `\\t`: `\\t`, `\|`: `\\|`, `\`: `\\`}
	for c := range 256 {
		full := fmt.Sprintf(`\x%02x`, c)
		inGo[full+"f"] = full + "f"
		inGo[fmt.Sprintf(`\x%X`, c)] = full
	}
	for text, same := range inGo {
		want, err := strconv.Unquote(`"` + same + `"`)
		if err != nil {
			t.Fatal(err)
		}
		got, err := parseSeparator(text)
		if string(got) != want || (err != nil) != (want[0] == '\n') {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}
