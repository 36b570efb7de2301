package promises

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const registrySource = "--registry-listen 0 --registry-write --allow-delete -c log.retention.ms=-1 -c log.cleaner.enable=false data"

// TestRegistryGoesOn lets clients go on with the schemas that earlier commits have registered.
func TestRegistryGoesOn(t *testing.T) {
	if *writer != "" {
		writeRegistry(t, program(*writer))
	}
	registryFormat.forEach(t, func(t *testing.T, dir string) {
		current.run(t, dir, "klogfs check data")
		s := current.serve(t, dir, registrySource)
		s.ask("GET /subjects", "", `["kept"]`)
		s.ask("GET /subjects/kept/versions", "", "[2]")
		s.ask("GET /schemas/ids/1/schema", "", `"int"`)
		s.ask("GET /config/kept", "", "FORWARD")
		s.ask("PUT /mode/imported", `{"mode":"IMPORT"}`, "IMPORT")
		s.ask("POST /subjects/imported/versions", withID("bytes", 3), "belongs to another schema")
		s.ask("POST /subjects/imported/versions", withID("string", 3), `"id":3`)
		s.ask("POST /subjects/new/versions", withID("bytes", 0), `"id":51`)
		s.stop()
	})
}

// writeRegistry lets a program register schemas, and packs its store for each ending. The topic has lost the highest ID, 50.
func writeRegistry(t *testing.T, old program) {
	t.Helper()
	for ending, signal := range endings {
		dir := t.TempDir()
		s := old.serve(t, dir, "--create -c log.index.size.max.bytes=4096 "+registrySource)
		s.ask("PUT /mode", `{"mode":"IMPORT"}`, "IMPORT")
		s.ask("POST /subjects/lost/versions", withID("double", 50), `"id":50`)
		_, err := s.admin.DeleteTopic(t.Context(), "_schemas")
		check(t, err)
		s.ask("PUT /mode", `{"mode":"IMPORT"}`, "IMPORT")
		s.ask("POST /subjects/kept/versions", withID("int", 1), `"id":1`)
		s.ask("POST /subjects/kept/versions", withID("long", 2), `"id":2`)
		s.ask("POST /subjects/retired/versions", withID("string", 3), `"id":3`)
		s.ask("PUT /mode", `{"mode":"READWRITE"}`, "READWRITE")
		s.ask("PUT /config/kept", `{"compatibility":"FORWARD"}`, "FORWARD")
		s.ask("DELETE /subjects/kept/versions/1", "", "1")
		s.ask("DELETE /subjects/retired", "", "[1]")
		s.ask("DELETE /subjects/retired?permanent=true", "", "[1]")
		s.end(signal)
		registryFormat.pack(t, ending, dir, "data")
	}
}

// withID returns a request with one of Avro's primitive types. The ID 0 leaves the choice to the registry.
func withID(primitive string, id int) string {
	return `{"schema":"\"` + primitive + `\"","id":` + strconv.Itoa(id) + "}"
}

var registryURL = regexp.MustCompile(`klogfs: the schemas of \S+ are at (\S+)`)

// ask sends "METHOD PATH" with a body to the registry. The answer must contain a text.
func (s *server) ask(request, body, want string) {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	url := registryURL.FindStringSubmatch(s.log.String())[1] + path
	req, err := http.NewRequestWithContext(s.t.Context(), method, url, strings.NewReader(body))
	check(s.t, err)
	resp, err := http.DefaultClient.Do(req)
	check(s.t, err)
	answer, err := io.ReadAll(resp.Body)
	check(s.t, err)
	check(s.t, resp.Body.Close())
	if !strings.Contains(string(answer), want) {
		s.t.Fatalf("%s %s: got %s, want %s", request, body, answer, want)
	}
}
