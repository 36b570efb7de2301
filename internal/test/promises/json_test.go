package promises

import (
	"bufio"
	"encoding/json"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// TestJSON holds the fields of all JSON that klogfs shows or prints, with their types.
func TestJSON(t *testing.T) {
	j := jsonDescriber{t, declaredShapes(t), facts{}}
	for name, s := range j.declared {
		s.describe(j.now, name+" ")
	}
	dir := workDir(t)
	j.seeStore(current.mount(t, dir, storeMount.arguments))
	for _, s := range []source{brokerMount, mirrorMount} {
		m := current.mount(t, dir, s.arguments)
		j.seeStatus(m, s.topic)
		m.stop()
	}
	m := current.mount(t, dir, clusterMount(t).arguments)
	j.see("status.json", m.read("status.json"))
	m.stop()
	j.seeCommands(dir)
	hold(t, "json.txt", j.now)
}

// jsonDescriber adds the facts about JSON documents.
type jsonDescriber struct {
	t        *testing.T
	declared map[string]*shape
	now      facts
}

// see checks documents against their declared shape. If klogfs writes them without a struct, it describes them instead.
func (j jsonDescriber) see(name string, text []byte) {
	j.t.Helper()
	all := documents(j.t, text)
	if len(all) == 0 {
		j.t.Errorf("%s has no JSON", name)
	}
	for _, document := range all {
		if s := j.declared[name]; s == nil {
			describeValue(j.now, name+" ", document)
		} else if err := s.check("", document); err != nil {
			j.t.Errorf("%s is not what its struct declares: %v", name, err)
		}
	}
}

func describeValue(now facts, at string, v any) {
	now.add("%s: %s", strings.TrimSpace(at), kindOf(v))
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			describeValue(now, at+"."+name, field)
		}
	case []any:
		for _, element := range v {
			describeValue(now, at+"[]", element)
		}
	}
}

func kindOf(v any) string {
	switch v := v.(type) {
	case map[string]any:
		return "object"
	case []any:
		return "array"
	case string:
		return "string"
	case bool:
		return "boolean"
	case json.Number:
		if strings.ContainsAny(v.String(), ".eE") {
			return "number"
		}
		return "integer"
	}
	return "null"
}

func (j jsonDescriber) seeStatus(m *mount, topic string) {
	j.t.Helper()
	j.see("status.json", m.read("status.json"))
	j.see("activity.json", m.read("activity.json"))
	j.see("topics/<topic>/status.json", m.read("topics/"+topic+"/status.json"))
	j.see("<partition>/status.json", m.read(topic+"-0/status.json"))
	j.see("<partition>/newest.json", m.read(topic+"-0/newest.json"))
}

func (j jsonDescriber) seeStore(m *mount) {
	j.t.Helper()
	defer m.stop()
	j.seeStatus(m, "state")
	j.see("groups/<group>/status.json", m.read("groups/billing/status.json"))
	j.see("<partition>/schema/<id>", m.read("typed-0/schema/1"))
	follow, err := os.Open(m.path("typed-0/follow.jsonl"))
	check(j.t, err)
	defer follow.Close()
	// The schema of this value is known, but the value ends too early.
	m.write("typed-0/write.jsonl", jsonLine(j.t, object{"value": raw("\x00\x00\x00\x00\x01\x08a")}))
	line, err := bufio.NewReader(follow).ReadBytes('\n')
	check(j.t, err)
	j.see("<partition>/follow.jsonl", line)
	j.see("<partition>/decoded.jsonl", m.read("typed-0/decoded.jsonl"))
	for _, partition := range []string{"gzip-0", "typed-0", "__consumer_offsets-0", "__consumer_offsets-1"} {
		if records := m.read(partition + "/records.jsonl"); len(records) > 0 {
			j.see("<partition>/records.jsonl", records)
		}
	}
	for _, record := range []string{"gzip-0/offset/1", "gzip-0/offset/3", "gzip-0/offset/10", "typed-0/offset/0"} {
		j.see("<partition>/offset/<n>.json", m.read(record+".json"))
	}
}

func (j jsonDescriber) seeCommands(dir string) {
	j.t.Helper()
	see := func(command, arguments string) {
		j.t.Helper()
		j.see(command, []byte(current.run(j.t, dir, command+" "+arguments)))
	}
	j.see("klogfs check --json", []byte(current.try(j.t, dir, "klogfs check --json damaged").stdout))
	see("klogfs log-dirs --describe", "--log-dirs d1,d2")
	see("klogfs cat --format jsonl", "d1,d2 gzip typed")
	dump := func(suffix, flags string, more ...string) {
		j.t.Helper()
		files, err := fs.Glob(os.DirFS(dir), "d[12]/txn-0/*"+suffix)
		check(j.t, err)
		command := "klogfs dump-log --json" + flags
		j.see(command+" *"+suffix, []byte(current.run(j.t, dir, command+" --files "+strings.Join(append(files, more...), ","))))
	}
	dump(".log", "")
	dump(".log", " --print-data-log", "mirror/gzip-0/"+firstSegment+".log")
	dump(".index", " --index-sanity-check")
	for _, suffix := range []string{".index", ".timeindex", ".txnindex", ".snapshot"} {
		dump(suffix, "")
	}
}
