package coordinator

import (
	"reflect"
	"testing"
)

// TestClassicGroup checks each version against the codec of schemas.txt, and that no part of a record is taken for the whole.
func TestClassicGroup(t *testing.T) {
	fields := map[string]any{
		"protocolType": "consumer", "generation": 7, "protocol": "range", "leader": "m", "currentStateTimestamp": 99,
		"members": []map[string]any{{
			"memberId": "m", "groupInstanceId": "i", "clientId": "c", "clientHost": "/h", "rebalanceTimeout": 2, "sessionTimeout": 1,
			"subscription": []byte("s"), "assignment": []byte("a"),
		}},
	}
	for version := range int16(flexible + 1) {
		m := ClassicMember{ID: "m", ClientID: "c", ClientHost: "/h", SessionTimeout: 1, Subscription: []byte("s"), Assignment: []byte("a")}
		want := ClassicGroup{Name: "g", ProtocolType: "consumer", Generation: 7, Protocol: new("range"), Leader: new("m"), Changed: -1}
		if version >= withRebalanceTimeout {
			m.RebalanceTimeout = 2
		}
		if version >= withChanged {
			want.Changed = 99
		}
		if version >= withInstanceID {
			m.InstanceID = new("i")
		}
		want.Members = []ClassicMember{m}
		value, err := marshal([]byte{0, byte(version)}, recordKind{offsets, groupMetadata, true, version}, fields)
		if err != nil {
			t.Fatal(err)
		}
		record := Record{Key: []byte("\x00\x02\x00\x01g"), Value: value}
		if got, ok := ParseClassicGroup(record); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("version %d: got %+v, %t", version, got, ok)
		}
		if version == withInstanceID && !reflect.DeepEqual(want.Record(), record) {
			t.Errorf("encoded as %q, want %q", want.Record(), record)
		}
		for n := range value {
			if _, ok := ParseClassicGroup(Record{record.Key, value[:n]}); ok {
				t.Errorf("version %d: %d bytes are taken for a group", version, n)
			}
		}
	}
}
