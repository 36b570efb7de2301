package envfile

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// files are meant to set LAST=secret, with all their lines. line is where Check finds that they don't, or 0.
var files = []struct {
	text string
	line int
}{
	{"LAST=secret", 0},
	{"\n# it's a=\"comment\n ; \xe4\n\t LAST \t= secret \n\n", 0},
	{"# a\r\n\r\nA=a\r\nLAST=secret\r\n", 0},
	{"A=a\rLAST=secret\r", 0},
	{"A=\nB=\"\"\nC=ä\nLAST='secret'\n", 0},
	{"A=a \\\n  --b \\\n export C=c\nLAST=sec\\\nret", 0},
	{"A=\"a\nexport B=\\\"\nc\"\nLAST=\"secret\"", 0},
	{"A='a\n b\\' \"c\nd\" e\nLAST=secret", 0},
	{"A=it's\nB=5\"\nC=\\\"\nD=d\\\\\nLAST=secret", 0},
	{"# A=a \\\n#  --b \\\n  --c\nLAST=secret", 0},
	{"# a \\\r\nLAST=secret\r\n", 0},
	{bom + "# a\r\nLAST=secret", 0},
	{bom + "\nLAST=secret", 0},

	{"export LAST=secret", 1},
	{"A='a\nb'\r\n\n\texport\tLAST=secret\r\n", 4},
	{"LAST secret", 1},
	{"LAST: secret", 1},
	{"LAST=\nsecret", 2},
	{"LAST=sec\\\r\nret\r\n", 2},
	{"LAST=sec\\ \nret\n", 2},
	{"=LAST=secret", 1},
	{"1LAST=secret", 1},
	{"A-LAST=secret", 1},
	{"LAST+=secret", 1},
	{"set LAST=secret", 1},
	{"\u00a0LAST=secret", 1},
	{bom + "LAST=secret", 1},
	{"A=a\n" + bom + "LAST=secret", 2},
	{bom + "# a='\nLAST=secret", 1},
	{"A=a\nLAST=secret\xe4", 2},
	{"A=\uffff\nLAST=secret", 1},
	{"A=a\n#\x00\nLAST=secret", 2},
	{"\xff\xfeL\x00A\x00", 1},
	{"A=\"a\nLAST=secret", 1},
	{"A='a' '\nLAST=secret", 1},
	{"A=a \\\nLAST=secret", 2},
	{"A=\"a\nLAST=secret\nB=\"b c\"", 2},
}

func anyKey(string) error { return nil }

// TestCheck: an error names the line, and shows nothing of it.
func TestCheck(t *testing.T) {
	for _, file := range files {
		err := Check(file.text, anyKey)
		message := fmt.Sprint(err)
		namesLine := strings.HasPrefix(message, fmt.Sprintf("line %d: ", file.line))
		if file.line == 0 && err != nil || file.line > 0 && !namesLine || strings.Contains(message, "secret") {
			t.Errorf("%q: got %v, want line %d", file.text, err, file.line)
		}
	}
}

// TestContinuedComment: an assignment is refused if only some versions of systemd see it.
func TestContinuedComment(t *testing.T) {
	if err := Check("# a \\\nLAST=secret", anyKey); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
		t.Errorf("got %v", err)
	}
}

// TestLikeSystemd: Check takes a file exactly if systemd finds the assignment. The generator has the parser of EnvironmentFile.
func TestLikeSystemd(t *testing.T) {
	const generator = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator"
	fixture.Long(t)
	fixture.Require(t, generator)
	home := t.TempDir()
	conf := filepath.Join(home, "environment.d", "a.conf")
	if err := os.Mkdir(filepath.Dir(conf), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if strings.Contains(fmt.Sprint(Check(file.text, anyKey)), "not UTF-8") {
			continue // the generator of systemd 252 reports such a value, and then crashes
		}
		if err := os.WriteFile(conf, []byte(file.text), 0o600); err != nil {
			t.Fatal(err)
		}
		systemd := exec.Command(generator)
		systemd.Env = []string{"XDG_CONFIG_HOME=" + home}
		out, err := systemd.Output()
		if err != nil {
			t.Fatal(err)
		}
		found := strings.Contains("\n"+string(out), "\nLAST=secret\n")
		if err := Check(file.text, anyKey); found != (err == nil) {
			t.Errorf("%q: got %v, and systemd has %q", file.text, err, out)
		}
	}
}
