package complete

import (
	"slices"
	"strings"
	"testing"
)

const bashBreaks = " \t\n\"'@><=;|&(:"

// request returns the request for a line with a ^ at the cursor.
func request(t *testing.T, shell, line string) *Request {
	t.Helper()
	before, after, _ := strings.Cut(line, "^")
	r, err := Parse([]string{shell, before, before + after, "9", bashBreaks})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestParse(t *testing.T) {
	t.Setenv("HOME", "/home/a b")
	for line, want := range map[string]string{
		"k ^":                          "^",
		"k a  b^c d":                   "a|b^|d",
		"k a ^b":                       "a|^|b",
		"k a^ b":                       "a^|b",
		"X=1 k a=b ^":                  "a=b|^",
		`k 'a b'"c\"\d" e\ f '' "g h^`: `a bc"\d|e f||g h^`,
		`k ~ ~/x '~' a~ ~nobody-has/^`: "/home/a b|/home/a b/x|~|a~|~nobody-has/^",
		`k $HOME "${HOME}x" '$HOME' ^`: "/home/a b|/home/a bx|$HOME|^",
		"k $(a b) `c d` ^":             "$(a b)|`c d`|^",
		"k a \\\n b ^":                 "a|b|^",
		"k a >x 2>&1 b< y ^ >> z c":    "a|b|^|c",
		`k a\^`:                        "a^",
	} {
		r := request(t, "bash", line)
		if got := strings.Join(slices.Concat(r.Before, []string{r.Word + "^"}, r.After), "|"); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestAnswer(t *testing.T) {
	t.Setenv("HOME", "/home")
	for _, tc := range []struct{ shell, typed, candidate, want string }{
		{"bash", "a", "a b$(c)", `a\ b\$\(c\)`},
		{"bash", "--topic=a:", "--topic=a:0", "0"},
		{"bash", `a\:`, "a:0", `a\:0`},
		{"bash", `a\`, "a b", `a\ b`},
		{"bash", "a@", "a@b", "@b"},
		{"bash", "x='a", "x=a'", `'a'\'''`},
		{"bash", `"a`, "a$!/", `"a\$"\!"/`},
		{"bash", `"$`, "$(a)", ""},
		{"bash", `"x$(`, "x$(a)", ""},
		{"bash", "`", "`a`", ""},
		{"bash", `"\$`, "$(a)", `"\$(a)"`},
		{"bash", `'$`, "$(a)", `'$(a)'`},
		{"bash", "~/", "/home/a/", "~/a/"},
		{"zsh", "x=", `x=a:b\`, ` a\:b\\:about`},
		{"zsh", "~/", "/home/a/", "+a/:about"},
		{"fish", "~/'a", "/home/a b", "~/a b\tabout"},
		{"fish", "b", "a", ""},
		{"bash", "", "a\nb", ""},
		{"zsh", "", "a\x1b[2J", ""},
		{"fish", "", "a\xff", ""},
	} {
		candidate := Candidate{tc.candidate, "about"}
		if got := request(t, tc.shell, "k "+tc.typed).Answer([]Candidate{candidate, candidate}); strings.TrimSuffix(got, "\n") != tc.want {
			t.Errorf("%s: %s and %q: got %q, want %q", tc.shell, tc.typed, tc.candidate, got, tc.want)
		}
	}
}

// FuzzAnswer checks that bash's line has the candidate as its last word after the completion.
func FuzzAnswer(f *testing.F) {
	for _, typed := range []string{"", `'`, `"`, `a\`, `$(`, "<", "~", `"$`, "\r"} {
		f.Add(typed, "a'\"\\ $(b) `c` ! ~")
	}
	f.Fuzz(func(t *testing.T, typed, name string) {
		if _, err := Parse([]string{"zsh", typed, typed + name}); err != nil {
			t.Fatal(err)
		}
		for _, quote := range []string{"", `'`, `"`} {
			answer := request(t, "bash", "k "+quote).Answer([]Candidate{{Word: name}})
			if got := scan(strings.TrimSuffix(answer, "\n"), "bash").value; answer != "" && got != name {
				t.Errorf("%q is completed as %s, which means %q", name, answer, got)
			}
		}
	})
}
