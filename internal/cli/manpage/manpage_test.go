package manpage

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"Read FILE, not JSON,\nwith --read-only.": `Read \fIFILE\fR, not JSON, with \fB\-\-read\-only\fR.`,
		"See mount(8) and `ls -l`.":               `See \fBmount\fR(8) and \fBls \-l\fR.`,
		".so \\n 'µ'":                             `\&.so \en \(aq\[u00B5]\(aq`,
		"One.\n\n\nTwo.":                          "One.\n.PP\nTwo.",
		"Run:\n  ./x -y\nDone.":                   "Run:\n.PP\n.RS 2\n.EX\n\\&./x \\-y\n.EE\n.RE\n" + plain + "\n.PP\nDone.",
	} {
		p := Page{Placeholders: []string{"FILE"}, first: true}
		if p.Text(text); p.String() != want+"\n" {
			t.Errorf("%q: got\n%swant\n%s", text, &p, want)
		}
	}
}

func TestFold(t *testing.T) {
	long := strings.Repeat("x", 55)
	for line, want := range map[string]string{
		"run " + long + " --topic orders":  "run " + long + " \\\n    --topic orders",
		"run " + long + " 'a b c d e f g'": "run " + long + " \\\n    'a b c d e f g'",
		"run " + long + long:               "run " + long + long,
		"/data " + long + " fuse.klogfs 0": "/data " + long + " fuse.klogfs 0",
	} {
		if got := strings.Join(fold(line), "\n"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}
