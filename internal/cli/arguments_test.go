package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestFlagsFirst(t *testing.T) {
	commands := []*cli.Command{followCommand(), mountCommand(), topicCommand(), checkCommand()}
	for line, want := range map[string]string{
		"klogfs":                               "klogfs",
		"klogfs --version":                     "klogfs --version",
		"klogfs frob -x":                       "klogfs frob -x",
		"klogfs topic frob":                    "klogfs topic frob",
		"klogfs follow mnt/t-0 --from 0":       "klogfs follow --from 0 -- mnt/t-0",
		"klogfs follow mnt/t-0 --from=0":       "klogfs follow --from=0 -- mnt/t-0",
		"klogfs follow mnt/t-0 --from":         "klogfs follow --from",
		"klogfs mount a -o ro b --daemon":      "klogfs mount -o ro --daemon -- a b",
		"klogfs check a --quiet b -- --json c": "klogfs check --quiet -- a b --json c",
		"klogfs mount -o ro uid uid -o=nodev":  "klogfs mount -o ro -o=nodev -- uid uid",
		"klogfs mount --uid 010 --umask 022":   "klogfs mount --uid 10 --umask 022 --",
		"klogfs mount --list-limit=-08":        "klogfs mount --list-limit=-8 --",
		"klogfs check - --frob a":              "klogfs check --frob -- - a",
		"klogfs topic create --topic t --help": "klogfs topic create --topic t --help --",
	} {
		if got, err := flagsFirst(commands, strings.Fields(line)); err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %s, %v, want %s", line, got, err, want)
		}
	}
}

func TestRepeatedFlag(t *testing.T) {
	const want = "klogfs: --topic is given more than once, but takes only one value (see klogfs topic delete --help)\n"
	for _, flags := range []string{"--topic a --topic b", "-topic=a --if-exists --topic=b"} {
		var out strings.Builder
		if code := Run(strings.Fields("klogfs topic delete "+flags), &out, &out); code != exitUsage || out.String() != want {
			t.Errorf("%s: exit code %d, %q", flags, code, out.String())
		}
	}
}
