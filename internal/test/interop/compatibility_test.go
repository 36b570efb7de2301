package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestCompatibilityVerdicts asks klogfs and Apicurio whether one schema may follow another. They must agree, except where
// knownVerdictDifferences says that they don't.
func TestCompatibilityVerdicts(t *testing.T) {
	fixture.Soak(t)
	apicurio := kafkatest.StartApicurio(t) + "/apis/ccompat/v6"
	p := startProcess(t, klogfsBinary(t), "serve", "--temporary", "--listen", "127.0.0.1:0", "--registry-listen", "127.0.0.1:0")
	p.await(t, func() bool { return servingOn.MatchString(p.stderr.String()) })
	klogfs := registryOn.FindStringSubmatch(p.stderr.String())[1]
	known := knownVerdictDifferences()
	pairs := slices.Concat(avroPairs(), protobufPairs(), jsonSchemaPairs())
	t.Logf("%d verdicts, of which %d differ", 2*len(pairs), len(known))
	for i, pair := range pairs {
		for _, level := range []string{"BACKWARD", "FORWARD"} {
			subject, name := fmt.Sprint(level, i), pair.name+" "+level
			ours := askVerdict(t, klogfs, subject, level, pair)
			theirs := askVerdict(t, apicurio, subject, level, pair)
			difference, isKnown := known[name]
			delete(known, name)
			switch {
			case !isKnown && ours != theirs:
				t.Errorf("%s: klogfs %s it, and Apicurio %s it", name, ours, theirs)
			case isKnown && (ours == theirs || ours != difference.verdict):
				t.Errorf("%s: klogfs %s it, and Apicurio %s it; the list says: %s", name, ours, theirs, difference.reason)
			}
		}
	}
	for name := range known {
		t.Errorf("the list has %q, which is no pair", name)
	}
}

// The verdicts of a registry.
const accepts, refuses, cannotJudge = "accepts", "refuses", "can't judge"

// askVerdict registers the old schema under a new subject, and asks whether the new schema may follow it.
func askVerdict(t *testing.T, url, subject, level string, pair schemaPair) string {
	t.Helper()
	kind, _, _ := strings.Cut(pair.name, " ")
	change := func(method, path string, body map[string]string) {
		if status, answer := askRegistry(t, method, url+path, body); status != http.StatusOK {
			t.Fatalf("%s: %s answers %d %s", pair.name, url+path, status, answer)
		}
	}
	change(http.MethodPost, "/subjects/"+subject+"/versions", map[string]string{"schemaType": kind, "schema": pair.old})
	change(http.MethodPut, "/config/"+subject, map[string]string{"compatibility": level})
	url += "/compatibility/subjects/" + subject + "/versions/latest"
	status, answer := askRegistry(t, http.MethodPost, url, map[string]string{"schemaType": kind, "schema": pair.new})
	switch {
	case strings.Contains(answer, `"is_compatible":true`):
		return accepts
	case strings.Contains(answer, `"is_compatible":false`):
		return refuses
	case status != http.StatusConflict || !strings.Contains(answer, "NONE"):
		t.Fatalf("%s: %s answers %d %s", pair.name, url, status, answer)
	}
	return cannotJudge
}

func askRegistry(t *testing.T, method, url string, body map[string]string) (status int, answer string) {
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}
