package serve

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/sasl"
	"klogfs/internal/test/fixture"
)

// valuesOf returns the values of all fields with a name, at any depth.
func valuesOf(v reflect.Value, name string) (values []any) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name != name {
				values = append(values, valuesOf(value, name)...)
			} else if value = reflect.Indirect(value); value.IsValid() {
				values = append(values, value.Interface())
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			values = append(values, valuesOf(v.Index(i), name)...)
		}
	default:
	}
	return values
}

// TestEveryVersion sends every version of every request of Kafka. Each gets an answer, and one that isn't listed gets an error.
func TestEveryVersion(t *testing.T) {
	checkEveryVersion(t, start(t, Options{}, fixture.Unpack(t, "killed")))
	checkEveryVersion(t, startStore(t, Options{AllowDelete: true}))
}

func checkEveryVersion(t *testing.T, s *testServer) {
	t.Helper()
	refused := s.dial() // it must stay usable
	listed := ask[*kmsg.ApiVersionsResponse](refused, &kmsg.ApiVersionsRequest{Version: 3}).ApiKeys
	if len(listed) != len(apis) {
		t.Fatalf("%d kinds of requests are listed, want %d", len(listed), len(apis))
	}
	for key := range int16(kmsg.MaxKey + 1) {
		for version := range kmsg.RequestForKey(key).MaxVersion() + 1 {
			h := header{key: key, version: version}
			if !slices.ContainsFunc(listed, func(a kmsg.ApiVersionsResponseApiKey) bool {
				return a.ApiKey == key && a.MinVersion <= version && version <= a.MaxVersion
			}) {
				checkLeftOut(s, refused, h.request())
				checkLeftOut(s, refused, filled(h.request(), "", 2, false))
				continue
			}
			req := h.request()
			if produce, ok := req.(*kmsg.ProduceRequest); ok {
				produce.Acks = 1
			}
			w := s.dial()
			ask[kmsg.Response](w, req)
			w.Close()
		}
	}
	refused.checkWorks()
}

func checkLeftOut(s *testServer, w wire, req kmsg.Request) {
	s.tb.Helper()
	s.log.Take()
	name := kmsg.NameForKey(req.Key())
	resp := reflect.ValueOf(ask[kmsg.Response](w, req))
	want := kerr.UnsupportedVersion.Code
	if strings.HasSuffix(name, "DelegationToken") {
		want = kerr.DelegationTokenAuthDisabled.Code
	}
	// An old version may lack the code at the top, which is then decoded as 0.
	codes := slices.DeleteFunc(valuesOf(resp, "ErrorCode"), func(code any) bool { return code == int16(0) })
	for _, partitions := range valuesOf(resp, "Partitions") {
		codes = append(codes, valuesOf(reflect.ValueOf(partitions), "ErrorCode")...)
	}
	if len(codes) == 0 || slices.ContainsFunc(codes, func(code any) bool { return code != want }) {
		s.tb.Errorf("version %d of %s has the codes %v, want %d", req.GetVersion(), name, codes, want)
	}
	for _, message := range valuesOf(resp, "ErrorMessage") {
		if !strings.Contains(message.(string), name) {
			s.tb.Errorf("version %d of %s has the message %q", req.GetVersion(), name, message)
		}
	}
	if s.log.Count(name+" refused with") == 0 {
		s.tb.Errorf("the log doesn't name %s:\n%s", name, s.log.String())
	}
}

// TestLeftOutNamesWhatWasAsked checks responses in which clients look for the error of each thing by its name.
func TestLeftOutNamesWhatWasAsked(t *testing.T) {
	w := startStore(t, Options{}).dial()
	moved := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{3, 5}}}
	quota := kmsg.AlterClientQuotasRequestEntry{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("ann")}}}
	for _, test := range []struct {
		req         kmsg.Request
		field, want string
	}{
		{&kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{3, 5}}}}, "Partition", "[3 5]"},
		{&kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Topics: moved}, {Topics: moved}}}, "Topic", "[t t]"},
		{&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{quota}}, "Name", "[ann]"},
		{&kmsg.AlterUserSCRAMCredentialsRequest{
			Deletions:  []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann"}},
			Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "bob"}},
		}, "User", "[ann bob]"},
		{&kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "f"}}}, "Feature", "[f]"},
		{&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"a", "b"}}, "GroupID", "[a b]"},
		{&kmsg.StreamsGroupDescribeRequest{Groups: []string{"a", "b"}}, "Group", "[a b]"},
		{&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 9}}}, "ProducerID", "[9]"},
		{&kmsg.FetchRequest{Version: 3, Topics: fetchRequest("t", 0).Topics}, "Topic", "[t]"},
	} {
		got := fmt.Sprint(valuesOf(reflect.ValueOf(ask[kmsg.Response](w, test.req)), test.field))
		if got != test.want {
			t.Errorf("%s: %s is %s, want %s", kmsg.NameForKey(test.req.Key()), test.field, got, test.want)
		}
	}
}

func TestUnknownFormatsGetACode(t *testing.T) {
	s := startStore(t, Options{})
	w := s.dial()
	for logged, h := range map[string]header{"the key 999": {key: 999}, "version 99 of Metadata": {key: int16(kmsg.Metadata), version: 99}} {
		request := encodeRequest(&kmsg.MetadataRequest{})
		binary.BigEndian.PutUint16(request[4:], uint16(h.key))
		binary.BigEndian.PutUint16(request[6:], uint16(h.version))
		w.send(request)
		answer, err := w.frame()
		if err != nil || !bytes.Equal(answer, []byte{0, 0, 0, 7, 0, 35}) {
			t.Fatalf("%s: got %v, %v", logged, answer, err)
		}
		s.awaitLog(logged)
	}
	w.checkWorks()
}

func TestLeftOutNeedsALogin(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	fixture.WriteFile(t, file, []byte("ana=secret\n"))
	users, err := sasl.ReadUsers(file)
	if err != nil {
		t.Fatal(err)
	}
	s := startStore(t, Options{Users: users})
	for _, req := range []kmsg.Request{&kmsg.ElectLeadersRequest{}, &kmsg.FetchRequest{Version: 3}, &kmsg.MetadataRequest{Version: 99}} {
		w := s.dial()
		w.send(encodeRequest(req))
		w.checkClosed()
	}
}

func TestClientMeansAnotherNode(t *testing.T) {
	s := startStore(t, Options{})
	id := s.source.Info().ClusterID
	code := func(cluster *string, node int32) int16 {
		return ask[*kmsg.ApiVersionsResponse](s.dial(), &kmsg.ApiVersionsRequest{Version: 5, ClusterID: cluster, NodeID: node}).ErrorCode
	}
	checkCode(t, "any node", code(nil, -1), nil)
	checkCode(t, "this node", code(&id, nodeID), nil)
	checkCode(t, "another node", code(&id, 2), kerr.RebootstrapRequired)
	checkCode(t, "another cluster", code(new("other"), nodeID), kerr.RebootstrapRequired)
}
