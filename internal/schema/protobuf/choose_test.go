package protobuf

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

const shop = proto3 + `package shop; import "google/protobuf/empty.proto";
	message Order { int32 id = 1; string note = 2; map<int32, int32> m = 3; message Item { string sku = 1; } message Part { int32 part = 1; } }
	message Key { int32 id = 1; message Part { string note = 1; } }
	message Item { string label = 1; bool fragile = 2; }`

func TestChooseMessage(t *testing.T) {
	e := mustEncoder(t, newSchema(shop))
	for _, test := range []struct{ value, message, indexes, err string }{
		{`{}`, "shop.Order", "\x00", ""},
		{`{}`, "Key", "\x02\x02", ""},
		{`{}`, ".shop.Order.Part", "\x04\x00\x02", ""},
		{`{}`, "Item", "", `several messages have the name "Item"; use a full name: shop.Order.Item, shop.Item`},
		{`{}`, "MEntry", "", `the schema has no message "MEntry"; it has shop.Order, shop.Order.Item,`},
		{`{}`, "google.protobuf.Empty", "", `the schema has no message`},
		{`{}`, "other.Key", "", `the schema has no message`},
		{`{"id":1,"note":""}`, "", "\x00", ""},
		{`{"fragile":true}`, "", "\x02\x04", ""},
		{`{"id":1}`, "", "", `the value fits several messages: shop.Order, shop.Key; name one in "message" of`},
		{`{"note":"x"}`, "", "", `the value fits several messages: shop.Order, shop.Key.Part;`},
		{`{"sku":"x"}`, "", "", `the value fits no top-level message, only shop.Order.Item;`},
		{`{"label":1}`, "", "", `field .label: expected a string, not 1 (no message fits; the closest is shop.Item)`},
		{`{"lable":"","fragile":true}`, "", "", `field .lable: message shop.Item has no such field`},
		{`7`, "", "", `expected an object`},
	} {
		got, err := encodeJSON(t, e, test.value, test.message)
		if got[:IndexesSize([]byte(got))] != test.indexes || !strings.HasPrefix(fmt.Sprint(err), test.err) {
			t.Errorf("%+v: got %q and %v", test, got, err)
		}
	}
}

func TestEncodeRefusesWhatIsReadAsAnotherMessage(t *testing.T) {
	e := mustEncoder(t, newSchema(proto3+`message A { map<int32, int32> m = 1; message C { int32 c = 2; } message D {} }`))
	if _, err := encodeJSON(t, e, `{"@unknown":"EAE="}`, "D"); !strings.HasSuffix(fmt.Sprint(err), "read back as message A.C") {
		t.Errorf("got %v", err)
	}
}

func TestIndexesSize(t *testing.T) {
	for data, want := range map[string]int{"\x00\x08": 1, "\x02\x80\x01\x08": 3, "\x04\x00\x02": 3, "": 0, "\x04\x00": 0, "\x01": 0} {
		if got := IndexesSize([]byte(data)); got != want {
			t.Errorf("%q: got %d, want %d", data, got, want)
		}
	}
}

func TestDecodeWithVariant(t *testing.T) {
	d, err := Compile(newSchema(shop))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ message, data, want string }{
		{"", "\x02\x02\x08\x07", `shop.Key {"id":7}`},
		{"", "\x04\x00\x00", `shop.Order.Item {"sku":""}`},
		{"Key", "\x08\x07", `shop.Key {"id":7}`},
		{"Item", "", `shop.Item {"label":"","fragile":false}`},
		{"shop.Key.Part", "", `shop.Key.Part {"note":""}`},
		{"Part", "", `several messages have the name "Part"`},
		{"Other", "", `the schema has no message "Other"`},
	} {
		p := schema.Payload{Data: []byte(test.data)}
		w := schema.NewWriter(nil, p)
		w.Variant = &schema.Variant{Message: test.message}
		err := d.Decode(&w, p)
		if got := w.Variant.Message + " " + string(w.B); got != test.want && !strings.HasPrefix(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: got %s and %v", test, got, err)
		}
	}
}
