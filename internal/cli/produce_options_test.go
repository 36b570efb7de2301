package cli

import "testing"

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
