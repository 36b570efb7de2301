package client

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// answering returns a client of a registry that has an answer for each of some paths.
func answering(t *testing.T, path string, answers map[string]string) *Client {
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch body, ok := answers[r.URL.RequestURI()]; {
		case r.Method != http.MethodGet:
			t.Errorf("%s %s would change the registry", r.Method, r.URL)
		case ok:
			respond(http.StatusOK, body)(w, r)
		default:
			respond(http.StatusNotFound, `{"error_code":40401}`)(w, r)
		}
	}))
	return mustNew(t, Config{URLs: server.URL + path})
}

func TestLatest(t *testing.T) {
	c := answering(t, "", map[string]string{
		"/subjects/a%2Fb/versions/latest": `{"id":7,"version":3,"schema":"\"int\""}`,
		"/subjects":                       `["audit-value","orders-key","orders-dlq-key","orders-value","shop.Order","orders-dlq-shop.Order"]`,
	})
	if found, err := c.Latest(t.Context(), "a/b", "t"); err != nil || found.ID != 7 {
		t.Errorf("got %v, %v", found, err)
	}
	want := []string{"orders-dlq-shop.Order", "orders-value", "shop.Order", "audit-value"}
	if found, err := c.Latest(t.Context(), "orders-dlq-value", "orders-dlq"); err != nil || found.ID != 0 || !slices.Equal(found.Candidates, want) {
		t.Errorf("got %v, %v, want the candidates %q", found, err, want)
	}
	denied := mustNew(t, Config{URLs: serve(t, respond(http.StatusForbidden, "{}")).URL})
	if _, err := denied.Latest(t.Context(), "t-key", "t"); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("got %v", err)
	}
}

func TestEncryptionRules(t *testing.T) {
	for rules, want := range map[string]bool{
		`null`: false, `{"domainRules":[{"type":"CEL"},{"type":"ENCRYPT","disabled":true}]}`: false,
		`{"domainRules":[{"type":"ENCRYPT"}]}`: true, `{"encodingRules":[{"type":"ENCRYPT_PAYLOAD"}]}`: true,
	} {
		body, guid := `{"schema":"\"int\"","ruleSet":`+rules+`}`, schema.ID{GUID: [16]byte{1}}
		c := answering(t, "", map[string]string{"/schemas/ids/1": body, "/schemas/guids/" + guid.String(): body})
		for _, id := range []schema.ID{{Number: 1}, guid} {
			if s, err := c.Find(t.Context(), id); err != nil || s.Encrypted != want {
				t.Errorf("%s, %s: got %v, %v", id, rules, s, err)
			}
		}
	}
}

func TestGlobalIDs(t *testing.T) {
	const own = "/apis/registry/v2/ids/globalIds/1"
	c := answering(t, "/apis/ccompat/v7", map[string]string{own: `"long"`, own + "/references": `[]`, "/apis/ccompat/v7/schemas/ids/1": `{"schema":"\"int\""}`})
	check(t, c, schema.ID{Number: 1}, `"int"`)
	check(t, c, schema.ID{Number: 1, Global: true}, `"long"`)
	check(t, c, schema.ID{Number: 2, Global: true}, "error: not found")
}
