package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestUnitsCheckTheirFile: each unit checks the file that it reads, and the error names the line without quoting it.
func TestUnitsCheckTheirFile(t *testing.T) {
	units, err := filepath.Glob(filepath.Join(fixture.Root(t), "internal/dist/systemd/*.service"))
	if err != nil || len(units) == 0 {
		t.Fatal("no units:", err)
	}
	for _, unit := range units {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		match := regexp.MustCompile(`(?s)\nEnvironmentFile=-?(\S+).*\nExecStartPre=\+klogfs (\S+) (\S+) ([^\n]+)`).FindStringSubmatch(string(text))
		if match == nil || match[1] != match[3] {
			t.Fatalf("%s doesn't check its file", unit)
		}
		testServiceConf(t, match[2], strings.Fields(match[4]))
	}
}

func testServiceConf(t *testing.T, command string, keys []string) {
	conf := filepath.Join(t.TempDir(), "a.conf")
	words := append([]string{command, conf}, keys...)
	if out, code := runWords(words...); code != 0 {
		t.Errorf("without a file: %s", out)
	}
	for line, want := range map[string]string{
		"AWS_ENDPOINT_URL_S3=a\nGOGC=50\nKLOGFS_KEY_FILE=a": "",
		"export OPTIONS=secret":                             "a.conf: line 2: systemd ignores",
		"\tsecret==":                                        "a.conf: line 2: unknown key: use " + keys[0],
	} {
		if err := os.WriteFile(conf, []byte(keys[0]+"=a\n"+line), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		code := Run(append([]string{"klogfs"}, words...), &out, &out)
		if got := out.String(); (code == 0) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%q: exit code %d: %s", line, code, got)
		}
	}
}
