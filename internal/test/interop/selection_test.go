package interop

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	klogfs "klogfs/fs"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
)

// secret is in the name, the records, the settings, the groups and the schemas of the topics that a selection hides.
const secret = "hush"

// selectionFlags show sel-open and sel-avro.
var selectionFlags = []string{"--topic", "sel-*", "--exclude", "sel-" + secret, "--schemas-topic", "_sel"}

// plantSecret runs in a writable mount of all topics. The schema 3 has a subject of no topic, but sel-avro uses it.
const plantSecret = `
klogfs topic create . hush-too --config cleanup.policy=compact
mkdir topics/{sel-open,sel-avro,sel-hush,_sel}
register() {
	jq -nc --arg s "$1" --argjson id "$2" --arg field "$3" '{
		key: {keytype: "SCHEMA", subject: $s, version: 1, magic: 1},
		value: {subject: $s, version: 1, id: $id, schema: ({type: "record", name: "R", fields: [{name: $field, type: "int"}]} | tojson)}
	}' >> _sel-0/write.jsonl
}
register sel-hush-value 1 hush; register sel-open-value 2 open; register shop.Order 3 shared; register shop.hush 4 hush
register hush-too-key 5 hush; register sel-open-old 4 hush; register sel-gone-key 4 hush
printf 'gone\ntea\n' >> sel-open-0/write
printf '\0\0\0\0\3\2' > sel-avro-0/write.blob
printf 'hush\nhush\n' >> sel-hush-0/write
echo '{"key":"hush","value":"hush","headers":[["hush","hush"]]}' >> hush-too-0/write.jsonl
echo 1 | tee {sel-open,sel-hush}-0/log-start-offset groups/sel/sel-{open,hush}-0/offset groups/sel-hush/hush-too-0/offset
`

// testSelection looks for the secret through every path of the tree and every command, in the mounts of some topics.
func testSelection(t *testing.T, set *sourceSet) {
	for _, s := range set.sources[:2] {
		shell := exec.Command("bash", "-euc", plantSecret)
		shell.Dir = s.mount.point
		shell.Env = newSourceShell(t).env
		if out, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for _, s := range set.sources {
		t.Run(s.name, func(t *testing.T) {
			flags := append([]string{"--allow-delete"}, selectionFlags...)
			if s.name == "store" { // its writer has the lock
				flags[0] = "--read-only"
			}
			m := newMount(t, s.from, flags...)
			fixture.Eventually(t, func() bool { // the secret has arrived, too
				start, _ := os.ReadFile(s.mount.path("sel-hush-0", "log-start-offset"))
				offset, _ := os.ReadFile(s.mount.path("groups", "sel-hush", "hush-too-0", "offset"))
				return string(start)+string(offset) == "1\n1\n"
			})
			checkShown(t, m)
			for name, text := range readEverything(t, m) {
				checkNoSecret(t, name, name+text)
			}
			checkCommandsKeepSecret(t, m)
			checkHiddenIsAbsent(t, m)
		})
	}
}

func checkNoSecret(t *testing.T, where, text string) {
	t.Helper()
	if i := strings.Index(text, secret); i >= 0 {
		t.Errorf("%s has the secret: %q", where, text[max(i-100, 0):min(i+100, len(text))])
	}
}

// inSelection runs a script in a mount, and returns all that it prints.
func inSelection(t *testing.T, m *mount, script string) string {
	shell := exec.Command("bash", "-c", script)
	shell.Dir = m.point
	shell.Env = newSourceShell(t, "TMP="+t.TempDir()).env
	out, _ := shell.CombinedOutput() // the output has the errors
	return string(out)
}

func checkShown(t *testing.T, m *mount) {
	const script = `exec 2> /dev/null # a mirror has warnings
		ls topics groups groups/sel | grep -vx other; jq .topics,.partitions status.json; klogfs topic list .
		jq -r .schema sel-avro-0/schema/3 sel-open-0/schema/2 | grep -o -e shared -e open
		klogfs cat --format decoded . 'sel-a*'; cat sel-avro-0/decoded.jsonl; klogfs cat . '*' | grep -ac .; klogfs cat --group sel .`
	const want = `groups: sel groups/sel: sel-open-0 status.json topics: sel-avro sel-open 2 2 sel-avro sel-open shared open ` +
		`{"shared":1} {"shared":1} 2 tea`
	fixture.Until(t, func() error {
		if got := strings.Join(strings.Fields(inSelection(t, m, script)), " "); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// readEverything returns the content of all listed files, and of the hidden ones that the manual or a command knows.
func readEverything(t *testing.T, m *mount) map[string]string {
	names := []string{tree.SetAsideFile, tree.GapsFile, "groups/sel/" + tree.OffsetsFile, "groups/sel/" + tree.ExpiresFile}
	names = append(names, "sel-open-0/schema/sel-open-old.latest", "sel-open-0/schema/sel-gone-key.latest") // they must not unlock their ID
	for _, name := range logstore.RootFileNames {
		names = append(names, "raw/"+name)
	}
	for id := range 7 {
		names = append(names, fmt.Sprint("sel-open-0/schema/", id), fmt.Sprint("sel-avro-0/schema/", id))
	}
	examples := strings.NewReplacer("<p>", "sel-open-0", "<topic>", "sel-open", "<group>", "sel", "<n>", "1", "<a>", "0", "<b>", "9",
		"<t>", "-1h", "<t1>", "-1h", "<t2>", "now", "<id>", "2", "<subject>", "sel-avro-key", "<key>", "k")
	for _, part := range klogfs.Tree() {
		for _, file := range part.Files {
			for _, path := range file.Paths {
				names = append(names, examples.Replace(path))
			}
		}
	}
	for _, root := range []string{m.point, m.path("sel-open-0", "segments") + "/"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			names = append(names, strings.TrimPrefix(path, m.point))
			return err
		})
		if err != nil && (root == m.point || !os.IsNotExist(err)) { // a cluster has no segments
			t.Error(err)
		}
	}
	all := map[string]string{}
	for _, name := range append(names, tree.ErrorsFile, "metrics") {
		if strings.Contains(name, "<") {
			t.Errorf("%s needs an example", name)
		}
		if !strings.Contains(name, "follow") { // it would wait
			text, _ := os.ReadFile(m.path(name)) // most sources lack some
			all[name] = string(text)
		}
	}
	var sample struct{ Partitions []any }
	if err := json.Unmarshal([]byte(all[tree.SampleFile]), &sample); err != nil || len(sample.Partitions) != 2 {
		t.Errorf("%s has %d partitions: %v", tree.SampleFile, len(sample.Partitions), err)
	}
	return all
}

// selectionCommands has the uses of each command that could reveal other topics. Each runs in the root of the mount.
var selectionCommands = map[string][]string{
	"mount": {"--read-only . $TMP/m", "--read-only raw $TMP/m"}, "follow": {"--topic '*' --from earliest ."},
	"cat":     {"--json . '*' '_*'", "--latest . '*'", "--tail 5 . '*'", "--follow . '*'", ". hus", ". sel-hus", "--group sel-hus .", "raw '*'"},
	"consume": {"--group other . '*' -- false"}, "produce": {"--dry-run --format decoded . sel-avro README", "--dry-run . sel-hus README"},
	"top": {"-n 1 .", "-n 1 --json ."}, "mirror": {"--once . $TMP/m"}, "check": {".", "raw"}, "history": {".", "raw"},
	"restore": {"--dry-run . $TMP/r", "--dry-run raw $TMP/r"}, "serve": {"--read-only --listen 127.0.0.1:0 raw"},
	"topic":          {"list .", "list --long .", "describe .", "describe . --topic sel-hus", "describe --json ."},
	"groups":         {"--list .", "--list --long .", "--describe --all-groups .", "--reset-offsets --all-groups --all-topics --to-earliest ."},
	"delete-records": {". --topic sel-hus --until now"}, "log-dirs": {".", "--json ."}, "dump-log": {"sel-open-0/segments/*.log", "raw"},
	"recover": {".", "raw"}, "clean": {". --topic '*'"}, "compact": {"."}, "warm": {".", "--sizes .", ". --topic '*'"},
	// These take no source.
	"umount": nil, "health": nil, "completion": nil, "man": nil, "version": nil, "help": nil,
}

func checkCommandsKeepSecret(t *testing.T, m *mount) {
	_, commands, _ := strings.Cut(inSelection(t, m, "klogfs --help"), "COMMANDS:")
	found := regexp.MustCompile(`(?m)^   ([a-z][a-z-]+)[, ] `).FindAllStringSubmatch(commands, -1)
	if len(found) != len(selectionCommands) {
		t.Errorf("klogfs has %d commands, and the test has %d", len(found), len(selectionCommands))
	}
	for _, command := range found {
		for _, args := range selectionCommands[command[1]] {
			limit := "60"
			if strings.Contains(command[1]+args, "follow") {
				limit = "1"
			}
			line := fmt.Sprintf("timeout %s klogfs %s %s", limit, command[1], args)
			out := inSelection(t, m, line)
			checkNoSecret(t, line, out)
			if strings.Contains(out, "unknown flag") || strings.Contains(out, "panic") {
				t.Errorf("%s: %s", line, out)
			}
		}
	}
	checkNoSecret(t, "errors", inSelection(t, m, `echo '{"a":1}' >> sel-avro-0/write.decoded.jsonl; echo '{}' >> sel-open-0/schema/1.write.jsonl; cat errors`))
}

// checkHiddenIsAbsent checks that the name of a hidden topic gets the same answers as one that no topic has.
func checkHiddenIsAbsent(t *testing.T, m *mount) {
	const script = `ls -d T-0 topics/T raw/T-0 groups/sel/T-0; ls groups/sel-X; cat groups/sel-X/status.json sel-open-0/schema/T-key.latest
		mkdir topics/T T-1; klogfs cat . T; klogfs topic describe . --topic T; klogfs groups --describe . --group sel-X; klogfs warm . --topic T`
	var answers []string
	for _, word := range []string{secret, "husk"} {
		out := inSelection(t, m, strings.NewReplacer("T", word+"-too", "X", word).Replace(script))
		answers = append(answers, strings.ReplaceAll(out, word, "NAME"))
	}
	if len(slices.Compact(slices.Clone(answers))) != 1 {
		t.Errorf("for a hidden topic:\n%s\nfor a missing one:\n%s", answers[0], answers[1])
	}
}
