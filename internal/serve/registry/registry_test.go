package registry

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/serve/sasl"
	"klogfs/internal/source/replicas"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

const (
	orderV1 = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"}]}`
	orderV2 = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long","default":7}]}`
)

// rig is a registry on a store.
type rig struct {
	*testing.T
	server *Server
	set    *replicas.Set
	dir    string
	// writable is passed to each server that the rig opens.
	writable bool
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, dir: t.TempDir()}
	store := teststore.Open(t, r.dir, logstore.Options{})
	teststore.NewTopic(t, store, "_schemas", teststore.Compacted())
	teststore.Close(t, store)
	r.open(logstore.Options{})
	t.Cleanup(func() { r.set.Close() })
	return r
}

func (r *rig) open(opts logstore.Options) {
	var err error
	if r.set, err = replicas.Open([]string{r.dir}, "", opts); err != nil {
		r.Fatal(err)
	}
	r.server = New(r.set, Options{Topic: "_schemas", Writable: r.writable, Log: slog.New(slog.DiscardHandler)})
}

func (r *rig) put(key, value string) {
	store, _ := r.set.Writer().Opened()
	record := format.ProducerRecord{Timestamp: -1, Key: []byte(key)}
	if value != "" {
		record.Value = []byte(value)
	}
	if _, err := teststore.Partition(r, store, "_schemas-0").Append(record); err != nil {
		r.Fatal(err)
	}
}

// add writes a version as a registry does. more has further fields, each with a comma before it.
func (r *rig) add(subject string, version, id int, text, more string) {
	key := fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, version)
	r.put(key, fmt.Sprintf(`{"subject":%q,"version":%d,"id":%d,"schema":%q%s}`, subject, version, id, text, more))
}

// ask returns the status and the body of the answer to "METHOD PATH BODY".
func (r *rig) ask(request string) (int, string) {
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	w := httptest.NewRecorder()
	r.server.ServeHTTP(w, httptest.NewRequestWithContext(r.Context(), method, path, strings.NewReader(body)))
	return w.Code, strings.TrimSpace(w.Body.String())
}

// check compares answers with pairs of a request and a part of its answer. Only an "error_code" may come with a failure.
func (r *rig) check(pairs ...string) {
	r.Helper()
	for i := 0; i < len(pairs); i += 2 {
		status, got := r.ask(pairs[i])
		want := pairs[i+1]
		if !strings.Contains(got, want) || (status == http.StatusOK) == strings.Contains(got, "error_code") {
			r.Errorf("%.200s:\ngot %d %s\nwant %s", pairs[i], status, got, want)
		}
	}
}

func post(path, text, more string) string {
	return fmt.Sprintf(`POST %s {"schema":%q%s}`, path, text, more)
}

// TestSubjects: deleted versions are hidden unless the query asks for them, but their IDs still have their schemas.
func TestSubjects(t *testing.T) {
	r := newRig(t)
	r.add("orders-value", 1, 1, orderV1, `,"metadata":{"properties":{"major":"1"}}`)
	r.add("orders-value", 2, 2, orderV2, "")
	r.add("orders-value", 3, 3, `"string"`, `,"deleted":true`)
	r.add("a/b", 1, 4, `["null","shop.Order"]`, `,"references":[{"name":"shop.Order","subject":"orders-value","version":1}]`)
	r.add("copy", 1, 1, orderV1, "")
	r.add("gone", 1, 5, `"int"`, "")
	r.put(`{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}`, "")
	r.put(`{"keytype":"CONFIG","subject":"nick","magic":0}`, `{"subject":"nick","alias":"orders-value"}`)
	r.put(`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"FULL"}`)
	r.check(
		"GET /subjects", `["a/b","copy","orders-value"]`,
		"GET /subjects?deleted=True&offset=2&limit=1", `["gone"]`,
		"GET /subjects?deletedOnly=true", `["gone"]`,
		"GET /subjects?subjectPrefix=x", `[]`,
		"GET /subjects/orders-value/versions", `[1,2]`,
		"GET /subjects/orders-value/versions?deleted=true", `[1,2,3]`,
		"GET /subjects/orders-value/versions/latest?deleted=true", `"version":2,"id":2`,
		"GET /subjects/nick/versions/-1", `"subject":"orders-value","version":2`,
		"GET /subjects/orders-value/versions/3", `"error_code":40402`,
		"GET /subjects/orders-value/versions/3?deleted=true", `"deleted":true`,
		"GET /subjects/orders-value/versions/0", `"error_code":42202`,
		"GET /subjects/orders-value/versions/1/schema", orderV1,
		"GET /subjects/orders-value/versions/1/referencedby", `[4]`,
		"GET /subjects/orders-value/metadata?key=major&value=1", `"version":1`,
		"GET /subjects/orders-value/metadata?key=major&value=2", `"error_code":40403`,
		"GET /subjects/a%2Fb/versions/1", `"references":[{"name":"shop.Order","subject":"orders-value","version":1}]`,
		"GET /subjects/gone/versions", `"error_code":40401`,
		"GET /schemas/ids/5", `"schema":"\"int\""`,
		"GET /schemas/ids/1?subject=orders-value", `"metadata":{"properties":{"major":"1"}}`,
		"GET /schemas/ids/1/subjects", `["orders-value","copy"]`,
		"GET /schemas/ids/2/versions", `[{"subject":"orders-value","version":2}]`,
		"GET /schemas/ids/6", `"error_code":40403`,
		"GET /schemas/ids/x", `"error_code":40403`,
		"GET /schemas?subjectPrefix=orders&latestOnly=true", `[{"subject":"orders-value","version":2,`,
		"GET /config", `{"compatibilityLevel":"FULL"}`,
		"GET /config/copy", `"error_code":40408`,
		"GET /config/copy?defaultToGlobal=true", `FULL`,
		"GET /config/nick", `{"alias":"orders-value"}`,
		"GET /mode", `READONLY`,
		"GET /subjects/a%2Fb/versions/", `[1]`,
		"GET /", `{}`,
		"GET /contexts/.eu/", `{}`,
		"GET /nothing", `"error_code":404,`,
	)
	var first described
	_, answer := r.ask("GET /schemas/ids/2")
	if err := json.Unmarshal([]byte(answer), &first); err != nil {
		t.Fatal(err)
	}
	r.check("GET /schemas/guids/"+first.GUID, `"id":2`, "GET /schemas/guids/"+first.GUID+"/ids", `[{"context":".","id":2}]`)
}

// TestLookUp: another spelling finds a version. Another default, documentation, namespace or metadata is a new schema.
func TestLookUp(t *testing.T) {
	const spelled = `{"name":"shop.Order","type":"record","fields":[{"type":{"type":"long"},"name":"id","order":"ascending"}]}`
	const advice = "run a real registry on a store"
	r := newRig(t)
	r.add("s", 1, 1, orderV1, `,"metadata":{"properties":{"a":"1"}}`)
	r.add("s", 2, 2, orderV2, "")
	r.add("s", 3, 3, `"string"`, `,"deleted":true`)
	r.add("j", 1, 4, `{"type":"object","title":"T"}`, `,"schemaType":"JSON"`)
	r.check(
		post("/subjects/s", spelled, ""), `"version":1`,
		post("/subjects/s/versions", spelled, `,"metadata":null`), `"id":1`,
		post("/subjects/s/versions", orderV2, ""), `"id":2`,
		post("/subjects/s", orderV1, `,"metadata":{"properties":{"a":"1"},"tags":null}`), `"id":1`,
		post("/subjects/s", orderV1, `,"metadata":{"properties":{"a":"2"}}`), `"error_code":40403`,
		post("/subjects/s", strings.Replace(orderV1, "shop", "bank", 1), ""), `"error_code":40403`,
		post("/subjects/s", orderV1, `,"references":[{"name":"x","subject":"j","version":1}]`), `"error_code":40403`,
		post("/subjects/s?deleted=true", `"string"`, ""), `"version":3`,
		post("/subjects/s/versions?deleted=true", `"string"`, ""), advice,
		post("/subjects/s/versions", strings.Replace(orderV2, "7", "8", 1), ""), advice,
		post("/subjects/s/versions", `{"doc":"new",`+orderV1[1:], ""), advice,
		post("/subjects/other/versions", orderV1, ""), advice,
		post("/subjects/other", orderV1, ""), `"error_code":40401`,
		post("/subjects/j", `{ "title": "T", "type": "object" }`, `,"schemaType":"JSON"`), `"id":4`,
		post("/subjects/j", `{"title":"T","type":"object"}`, ""), `"error_code":40403`,
		"POST /subjects/s not JSON", `"error_code":42201`,
		"POST /subjects/s "+strings.Repeat(" ", mostBody+1), `"error_code":413`,
		"DELETE /subjects/s", advice,
		"PUT /config {}", advice,
	)
}

// TestAmbiguousIDs: a client gets the schema that its subject has, and an error instead of a guess.
func TestAmbiguousIDs(t *testing.T) {
	r := newRig(t)
	r.add("a-value", 1, 1, `"int"`, "")
	r.add(":.eu:b-value", 1, 1, `"long"`, "")
	r.add("c-value", 1, 2, `"int"`, "")
	r.add("d-value", 1, 2, `"long"`, "")
	r.add("part", 1, 3, orderV1, "")
	r.add("whole", 1, 4, `["shop.Order"]`, `,"references":[{"name":"shop.Order","subject":"part","version":1}]`)
	r.put(`{"keytype":"ASSOC","resourceName":"t","resourceNamespace":"c1","associationType":"value","subject":":.eu:b-value"}`, `{}`)
	r.check(
		"GET /schemas/ids/1", `int`,
		"GET /schemas/ids/1?subject=unknown", `int`,
		"GET /schemas/ids/1?subject=b-value", `long`,
		"GET /schemas/ids/1?subject=:.eu:", `long`,
		"GET /contexts/.eu/schemas/ids/1", `long`,
		"GET /schemas/ids/2?subject=:.eu:b-value", `"error_code":40403`,
		"GET /schemas/ids/2?subject=c-value", `int`,
		"GET /schemas/ids/2", `different schemas`,
		"GET /contexts", `[".",".eu"]`,
		"GET /contexts/.eu/subjects", `[":.eu:b-value"]`,
		"GET /subjects/b-value/versions/latest", `":.eu:b-value"`,
		"GET /associations/resources/-/t?resourceType=topic&associationType=value", `[{"subject":":.eu:b-value"`,
		"GET /associations/resources/c1/t?associationType=key", `[]`,
		"GET /associations/resources/c2/t", `[]`,
		"GET /schemas/ids/4", `"id":4`,
	)
	r.add("part", 1, 5, orderV2, "")
	r.check("GET /schemas/ids/4", "given to another schema")
}

// TestReferenceInContext: a client that asks for a reference as it is written doesn't get a namesake in the default context.
func TestReferenceInContext(t *testing.T) {
	const reference = `,"references":[{"name":"shop.Order","subject":":.eu:part","version":1}]`
	r := newRig(t)
	r.add("part", 1, 1, orderV1, "")
	r.add(":.eu:part", 1, 1, orderV2, "")
	r.add(":.eu:whole", 1, 2, `["shop.Order"]`, reference)
	r.check(
		"GET /schemas/ids/2?subject=whole", reference,
		post("/subjects/:.eu:whole", `["shop.Order"]`, reference), `"id":2`,
		post("/subjects/:.eu:whole", `["shop.Order"]`, strings.Replace(reference, ":.eu:", "", 1)), `"id":2`,
	)
}

// TestLookUpEnums: serializers look up each file that they import, also one that has only enums, or enums for other files.
func TestLookUpEnums(t *testing.T) {
	const kind = `,"schemaType":"PROTOBUF"`
	r := newRig(t)
	for subject, rest := range map[string]string{"alone": "", "unused": "message M { int32 a = 1; oneof o { M b = 2; M c = 3; } }"} {
		file := func(values string) string { return `syntax = "proto3"; package p; enum E {` + values + `}` + rest }
		r.add(subject, 1, len(subject), file("A = 0;"), kind)
		r.add(subject, 2, len(subject)+10, file("A = 0; B = 1;"), kind)
		_, descriptor := r.ask("GET /subjects/" + subject + "/versions/1/schema?format=serialized")
		r.check(
			post("/subjects/"+subject, descriptor, kind), `"version":1`,
			post("/subjects/"+subject, file("A=0;B=1;"), kind), `"version":2`,
			post("/subjects/"+subject+"/versions", file("A = 0; B = 1; C = 2;"), kind), "run a real registry",
			post("/subjects/"+subject, "message First {}"+file("A = 0;")[len(`syntax = "proto3";`):], kind), `"error_code":40403`,
		)
	}
}

// TestHints: "not found" says what is wrong with the topic.
func TestHints(t *testing.T) {
	r := newRig(t)
	r.add("s", 1, 1, `"int"`, "")
	if err := r.set.Writer().GrowTopic("_schemas", 3); err != nil {
		t.Fatal(err)
	}
	r.check("GET /schemas/ids/2", "has 3 partitions")
	if err := r.set.Writer().AlterTopicConfig("_schemas", map[string]string{"cleanup.policy": "delete"}); err != nil {
		t.Fatal(err)
	}
	r.add("s", 2, 2, `"long"`, "")
	store, _ := r.set.Writer().Opened()
	if _, err := teststore.Partition(t, store, "_schemas-0").DeleteRecords(2); err != nil {
		t.Fatal(err)
	}
	r.check("GET /schemas/ids/2", "are gone")
}

// TestTopicChanges: a new topic has other schemas for the same IDs.
func TestTopicChanges(t *testing.T) {
	r := newRig(t)
	r.add("s", 1, 1, `"int"`, "")
	r.check("GET /schemas/ids/1", "int")
	store, _ := r.set.Writer().Opened()
	if err := store.DeleteTopic("_schemas"); err != nil {
		t.Fatal(err)
	}
	r.check("GET /schemas/ids/1", "the topic _schemas isn't here")
	teststore.NewTopic(t, store, "_schemas", nil)
	r.add("s", 1, 1, `"long"`, "")
	r.put(`{"keytype":"SCHEMA","subject":"s","version":2}`, "cut off")
	r.check("GET /schemas/ids/1", "long", "GET /schemas/ids/2", "were skipped")
}

// TestDamagedTopic: the IDs before the damage work, but neither "latest" nor "not found" can be known.
func TestDamagedTopic(t *testing.T) {
	r := newRig(t)
	for i, text := range []string{`"int"`, `"damaged"`, `"long"`} {
		r.add("s", i+1, i+1, text, "")
	}
	r.set.Close()
	path := filepath.Join(r.dir, "_schemas-0", "00000000000000000000.log")
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, path, bytes.Replace(log, []byte("damaged"), []byte("DAMAGED"), 1))
	r.open(logstore.Options{ReadOnly: true})
	const failure = `{"error_code":50001,"message":"can't read the topic _schemas`
	r.check(
		"GET /schemas/ids/1?subject=s", "int",
		"GET /schemas/ids/2", failure,
		"GET /subjects/s/versions/latest", failure,
		"GET /subjects", failure,
	)
	r.set.Close()
	r.open(logstore.Options{ReadOnly: true, SkipCorrupt: true})
	r.check("GET /schemas/ids/3", "long", "GET /schemas/ids/2", "were skipped")
}

// TestSerialized: a descriptor has the options of its text. Those that nothing declares are left out.
func TestSerialized(t *testing.T) {
	const head = `syntax = "proto2"; import "confluent/meta.proto"; `
	const message = `message M {
		repeated int32 a = 1 [packed = true];
		optional string b = 2 [default = "x", (confluent.field_meta) = { tags: ["PII"] }];
		map<string, E> c = 3;
		enum E { ONE = 0; }
	}`
	r := newRig(t)
	r.add("s", 1, 1, head+message, `,"schemaType":"PROTOBUF"`)
	r.add("t", 1, 2, head+`import "missing.proto"; option (missing.x) = 1;`+message, `,"schemaType":"PROTOBUF"`)
	for id, hasTag := range map[int]bool{1: true, 2: false} {
		_, text := r.ask(fmt.Sprintf("GET /schemas/ids/%d/schema?format=serialized", id))
		b, err := base64.StdEncoding.DecodeString(text)
		var file descriptorpb.FileDescriptorProto
		if err != nil || proto.Unmarshal(b, &file) != nil {
			t.Fatalf("schema %d: %s", id, text)
		}
		m := file.MessageType[0]
		hasOptions := m.Field[0].Options.GetPacked() && m.Field[1].GetDefaultValue() == "x" && m.NestedType[0].Options.GetMapEntry()
		if !hasOptions || m.EnumType[0].Value[0].GetName() != "ONE" || len(file.Dependency) != 1 || bytes.Contains(b, []byte("PII")) != hasTag {
			t.Errorf("schema %d: %v", id, &file)
		}
		r.check(post("/subjects/s", text, `,"schemaType":"PROTOBUF"`), `"id":1`)
	}
	r.check(post("/subjects/s", head+strings.Replace(message, `"x"`, `"y"`, 1), `,"schemaType":"PROTOBUF"`), `"error_code":40403`)
}

// TestDefaultsTellSchemasApart: the spelling of a default doesn't count, but its value does.
func TestDefaultsTellSchemasApart(t *testing.T) {
	const (
		record    = `{"type":"record","name":"R","fields":[{"name":"a","type":%q,"default":%s}]}`
		extension = `syntax = "proto2"; message M { extensions 5; } extend M { optional %s x = 5 [default = %s]; }`
	)
	for _, c := range []struct{ schema, more, kind, stored, same, other string }{
		{record, "", "long", "9223372036854775807", " 9223372036854775807", "9223372036854775806"},
		{record, "", "double", "1.0", "1", "1.5"},
		{extension, `,"schemaType":"PROTOBUF"`, "int32", "1", "0x1", "2"},
	} {
		r := newRig(t)
		r.add("s", 1, 1, fmt.Sprintf(c.schema, c.kind, c.stored), c.more)
		r.check(
			post("/subjects/s", fmt.Sprintf(c.schema, c.kind, c.same), c.more), `"id":1`,
			post("/subjects/s", fmt.Sprintf(c.schema, c.kind, c.other), c.more), `"error_code":40403`,
		)
	}
}

func TestLogin(t *testing.T) {
	r := newRig(t)
	path := filepath.Join(t.TempDir(), "users")
	fixture.WriteFile(t, path, []byte("ana=s3:cret\n"))
	var err error
	if r.server.Users, err = sasl.ReadUsers(path); err != nil {
		t.Fatal(err)
	}
	for login, want := range map[[2]string]int{{"ana", "s3:cret"}: 200, {"ana", "wrong"}: 401, {"bob", ""}: 401, {}: 401} {
		req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/subjects", nil)
		if login[0] != "" {
			req.SetBasicAuth(login[0], login[1])
		}
		w := httptest.NewRecorder()
		r.server.ServeHTTP(w, req)
		if w.Code != want {
			t.Errorf("%q: got %d, want %d", login, w.Code, want)
		}
	}
}
