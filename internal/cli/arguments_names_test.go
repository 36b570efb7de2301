package cli

import (
	"os"
	"strings"
	"testing"
)

// TestNamesAsArguments: topic and groups take a verb, SOURCE and names as arguments, and refuse a line that leaves a doubt.
func TestNamesAsArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("list", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		line string
		code int
		want string
	}{
		{"topic create list orders", exitFailed, "list"}, // only --log-dirs creates a store
		{"topic create --log-dirs list orders", 0, "Created topic orders."},
		{"topic --create ./list delete", 0, "Created topic delete."},
		{"topic alter list orders --partitions 2", 0, "Altered topic orders."},
		{"topic describe list orders", 0, "PartitionCount: 2"},
		{"topic list list ord* delete", 0, "delete\norders\n"},
		{"topic delete list", exitUsage, "needs --topic"},
		{"topic delete list orders delete", exitUsage, `unexpected argument "delete"`},
		{"topic delete list orders --topic delete", exitUsage, `unexpected argument "orders"`},
		{"topic delete --log-dirs list kafka://a:1", exitUsage, "needs --topic"},
		{"topic delete list delete", 0, "Deleted topic delete."},
		{"groups reset-offsets list a --topic orders --to-latest --execute", 0, "orders"},
		{"groups --reset-offsets --log-dirs list b --topic orders --to-latest --execute", 0, "orders"},
		{"groups reset-offsets list a --topic orders --since yesterday 23:00", exitUsage, `unexpected argument "23:00"`},
		{"groups list list", 0, "a\nb\n"},
		{"groups list --list", 0, "a\nb\n"},
		{"groups list --log-dirs list", 0, "a\nb\n"},
		{"groups list --describe --group b", 0, "\nb "},
		{"groups describe list a b", 0, "\nb "},
		{"groups list list a", exitUsage, `unexpected argument "a"`},
		{"groups lsit list", exitUsage, "groups list SOURCE"},
		{"groups reset-offsets list --topic orders --since yesterday 23:00", exitUsage, "give --group"},
		{"groups reset-offsets list --topic orders a --to-latest", exitUsage, "give --group"},
		{"groups delete list", exitUsage, "give --group"},
		{"groups delete list a b", exitUsage, `unexpected argument "b"`},
		{"groups delete list a --group b", exitUsage, `unexpected argument "a"`},
		{"groups delete list a --all-groups", exitUsage, `unexpected argument "a"`},
		{"groups delete-offsets list a --topic orders:1", 0, "from group a"},
		{"groups delete list a", 0, "('a')"},
		{"groups list list", 0, "b\n"},
	} {
		var out strings.Builder
		code := Run(strings.Fields("klogfs "+step.line), &out, &out)
		if code != step.code || !strings.Contains(out.String(), step.want) {
			t.Fatalf("%s: exit code %d, want %d and %q:\n%s", step.line, code, step.code, step.want, &out)
		}
	}
}

// TestHealthAddress: health takes the address of a cluster if that names one server.
func TestHealthAddress(t *testing.T) {
	for given, want := range map[string]string{
		"a:1": "a:1", "kafka://a:1/": "a:1", "kafka://a": "a:9092", "SASL_SSL://[::1]:1": "[::1]:1",
		"kafka://a:1,b:1": "", "@prod": "", "kafka://ana:secret@a:1": "", "http://a:1": "",
	} {
		got, err := withoutScheme(given)
		if got != want || (err != nil) != (want == "") || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %q, %v", given, got, err)
		}
	}
}
