package cli

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"klogfs/internal/cli/complete"
	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// TestAllValuesComplete fails for a flag or an argument whose help text doesn't say what to complete.
func TestAllValuesComplete(t *testing.T) {
	const advice = "use a placeholder that is in completers, add one there, or list the choices as a|b|c"
	eachCommand(func(path []string, command *cli.Command) {
		for _, flag := range command.Flags {
			if _, known := flagCompleter(flag); takesValue(flag) && !known {
				t.Errorf("%s %s: %s", path, flag, advice)
			}
		}
		for i, argument := range strings.Fields(command.ArgsUsage) {
			if _, known := argumentCompleter(command, i); !known {
				t.Errorf("%s %s: %s", path, argument, advice)
			}
		}
	})
	for _, usage := range []string{"read `WIDGET`", "do this or that", "keep `forever|AGE`"} {
		if _, known := flagCompleter(&cli.StringFlag{Name: "new", Usage: usage}); known {
			t.Errorf("%q counts as known", usage)
		}
	}
}

// completed returns the candidates at the ^ in a line, separated by spaces.
func completed(t *testing.T, line string) string {
	t.Helper()
	before, after, _ := strings.Cut("klogfs "+line, "^")
	request, err := complete.Parse([]string{"fish", before, before + after})
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for line := range strings.Lines(request.Answer(candidates(t.Context(), newApp(io.Discard, io.Discard).Commands, request))) {
		word, _, _ := strings.Cut(line, "\t")
		found = append(found, word)
	}
	return strings.Join(found, " ")
}

func TestCompleteFromDefinitions(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	fixture.MkdirAll(t, login.NamedDir())
	for _, name := range []string{"dev.properties", "prod.properties", "secrets"} {
		fixture.WriteFile(t, filepath.Join(login.NamedDir(), name), nil)
	}
	fixture.MkdirAll(t, "data/a")
	fixture.MkdirAll(t, "data/.hidden")
	fixture.WriteFile(t, "data/b.log", nil)
	if err := os.Symlink("a", "data/link"); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"co^":                                    "compact completion consume",
		"consume m t -- data/b^":                 "data/b.log",
		"_^":                                     "",
		"-^":                                     "--help --version",
		"topic ^":                                "alter create delete describe list",
		"topic --mount m d^":                     "delete describe",
		"topic --mo^ list":                       "--mount",
		"help topic l^":                          "list",
		"frob ^":                                 "",
		"check --quiet -^":                       "--accept-loss --against --all --as-of --command-config --connect-to --help --json --key-file --max-age --proxy --quick --timeout --topic --trust-state-times",
		"check -- -^":                            "",
		"compact --mount m ^":                    "--config --help --json --log-dirs --property --topic",
		"groups --group a --gr^":                 "--group",
		"completion ^":                           "bash fish zsh",
		"mount --log-level ^":                    "debug error info warn",
		"mount --log-format=^":                   "--log-format=json --log-format=text",
		"mount --isolation ^":                    "read_committed read_uncommitted",
		"mount --compression ^":                  "gzip lz4 none snappy zstd",
		"mount --on-corrupt ^":                   "skip stop",
		"restore --on-corrupt ^":                 "skip stop",
		"top --sort in^":                         "in in-bytes",
		"mirror --keep ^":                        "cluster forever",
		"follow --from ^":                        "earliest latest",
		"follow --format ^":                      "decoded jsonl rows tsv values",
		"dump-log --key-decoder-class ^":         "base64 hex string",
		"cat --format ^":                         "decoded jsonl rows tsv values",
		"cat --decode o*=long-k^":                "o*=long-keys",
		"produce --partitioner f^":               "fnv1a_random",
		"produce --topic t x data/b^":            "data/b.log",
		"produce s3^":                            "",
		"cat s3^":                                "s3://",
		"dump-log data/b^":                       "data/b.log",
		"warm --isolation ^":                     "read_committed read_uncommitted",
		"cat --color ^":                          "always auto never",
		"cat --prefix=n^":                        "--prefix=never",
		"cat --on-corrupt ^":                     "skip stop",
		"cat --isolation ^":                      "read_committed read_uncommitted",
		"cat -ie ^":                              "",
		"cat -o ^":                               "beginning end",
		"cat --where ^":                          "",
		"cat --header ^":                         "",
		"cat --grep a --gr^":                     "--grace --grep --group",
		"cat -iv d^":                             "data/",
		"cat x,d^":                               "x,data/",
		"cat k^":                                 "kafka://",
		"mount --timeout ^":                      "",
		"mount -o ro,allow^":                     "ro,allow_delete ro,allow_other",
		"mount -o num.^":                         "num.partitions=",
		"mount -oon_corrupt=sk^":                 "-oon_corrupt=skip",
		"mount -c log.retention.m^":              "log.retention.minutes= log.retention.ms=",
		"clean -cnum.^":                          "-cnum.partitions=",
		"topic create --config retention.^":      "retention.bytes= retention.ms=",
		"topic --config retention.m^ alter":      "retention.ms=",
		"topic alter --delete-config cleanup^":   "cleanup.policy",
		"mount --config data/^":                  "data/a/ data/b.log data/link/",
		"dump-log --files x,data/b^":             "x,data/b.log",
		"check data/^":                           "data/a/ data/link/",
		"check x y data/.^":                      "data/.hidden/",
		"check data > data/b^":                   "data/b.log",
		"mount x,d^":                             "x,data/",
		"mount @./data/b^":                       "@./data/b.log",
		"mount @^":                               "@dev @prod",
		"groups --bootstrap-server @p^":          "@prod",
		"mount k^":                               "kafka://",
		"mount x --read-only d^":                 "data/",
		"mount x y d^":                           "",
		"restore x 1=y 2=d^":                     "2=data/",
		"topic list --log-dirs=data/a,data/li^x": "--log-dirs=data/a,data/link/",
	} {
		if got := completed(t, line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestCompleteFromBrokersDisk(t *testing.T) {
	home := filepath.Dir(fixture.Unpack(t, "logs"))
	t.Chdir(home)
	t.Setenv("HOME", home)
	before := fixture.States(t, home)
	for line, want := range map[string]string{
		"topic describe --log-dirs logs --topic comp^":        "compacted compacted-zstd",
		"topic describe --topic tr^ --log-dirs ~/logs":        "trimmed",
		"topic --topic=tr^ --log-dirs=~/logs delete":          "--topic=trimmed",
		`topic alter --log-dirs "$HOME"/lo'gs' --topic 'dot^`: "dots.and_underscores-and-3",
		"topic describe logs --topic tr^":                     "trimmed",
		"topic create --log-dirs logs --topic tr^":            "",
		"log-dirs --log-dirs logs --topic-list txn,t^":        "txn,times txn,trimmed",
		"cat logs tr^":                                 "trimmed",
		"cat -ie x ~/logs trimmed comp^ -n5":           "compacted compacted-zstd",
		"cat logs trimmed -p ^":                        "0",
		"cat -p ^ logs tr*":                            "0",
		"cat logs --topic trimmed -p ^":                "0",
		"top logs --topic tr^":                         "trimmed",
		"cat missing,logs tx^":                         "",
		"cat --log-dirs logs tx^":                      "txn",
		"topic list lo^":                               "logs/",
		"groups logs --group b^":                       "billing",
		"restore --exclude tr^ logs new":               "trimmed",
		"groups --log-dirs logs --topic codec-lz4:^":   "codec-lz4:0 codec-lz4:1",
		"groups --log-dirs logs --topic codec-lz4:0,^": "codec-lz4:0,1",
		"groups --group ^ --log-dirs logs 2>/dev/null": "audit.v2 billing ws/odd group",
		"groups --log-dirs missing --group ^":          "",
		"groups --log-dirs . --group ^":                "",
		"groups --group ^":                             "",
		"groups --log-dirs $(mkdir ran) --group ^":     "",
		"groups kafka://:: --group ^":                  "",
	} {
		if got := completed(t, line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	if entries, _ := os.ReadDir(home); len(entries) != 1 || !maps.Equal(before, fixture.States(t, home)) {
		t.Errorf("completion has changed or created files: %v", entries)
	}
}
