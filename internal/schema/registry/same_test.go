package registry_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
)

// TestSame: two schemas are the same if no payload changes its meaning between them.
func TestSame(t *testing.T) {
	const (
		pay     = `{"type":"record","name":"Pay","namespace":"shop","fields":[{"name":"cents","type":"long"},{"name":"next","type":["null","Pay"]}]}`
		money   = `{"type":"fixed","name":"Money","size":8,"logicalType":"decimal","precision":9,"scale":2}`
		message = `syntax="proto3"; message Pay { int64 cents = 1; string to = 2; }`
		enum    = `syntax="proto3"; enum E { A = 0; B = 1; } message M { map<string, E> all = 1; }`
		object  = `{"type":"object","required":["a","title"],"properties":{"title":{"type":"string"},"a":{"const":{"title":"x"}}}}`
	)
	of := func(kind schema.Type) func(string, ...string) *schema.Schema {
		return func(text string, references ...string) *schema.Schema {
			s := &schema.Schema{Type: kind, Text: text}
			for i := 0; i < len(references); i += 2 {
				s.References = append(s.References, schema.Reference{Name: references[i], Text: references[i+1]})
			}
			return s
		}
	}
	avro, protobuf, json := of(schema.Avro), of(schema.Protobuf), of(schema.JSON)
	with := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	descriptor, err := proto.Marshal(&pb.FileDescriptorProto{Name: new("pay.proto"), Syntax: new("proto3"), MessageType: []*pb.DescriptorProto{{
		Name: new("Pay"), Field: []*pb.FieldDescriptorProto{
			{Name: new("cents"), Number: new(int32(1)), Type: pb.FieldDescriptorProto_TYPE_INT64.Enum()},
			{Name: new("to"), Number: new(int32(2)), Type: pb.FieldDescriptorProto_TYPE_STRING.Enum()},
		},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	const importing = `syntax="proto3"; import "a.proto"; message M { Pay pay = 1; }`
	for name, test := range map[string]struct {
		a, b *schema.Schema
		want bool
	}{
		"layout":          {avro(pay), avro(with(pay, `"name":"Pay","namespace":"shop"`, ` "doc":"x", "name":"shop.Pay"`, `"long"`, `{"type":"long"},"default":0`)), true},
		"field name":      {avro(pay), avro(with(pay, "cents", "euros")), false},
		"field type":      {avro(pay), avro(with(pay, "long", "int")), false},
		"record name":     {avro(pay), avro(with(pay, "shop", "bank")), false},
		"branches":        {avro(pay), avro(with(pay, `"null","Pay"`, `"Pay","null"`)), false},
		"scale":           {avro(money), avro(with(money, `"scale":2`, `"scale":3`)), false},
		"inlined":         {avro(`["Money"]`, "Money", money), avro("[" + money + "]"), true},
		"other reference": {avro(`["Money"]`, "Money", money), avro(`["Money"]`, "Money", with(money, "8", "7")), false},
		"broken":          {avro("{"), avro("{ "), false},
		"equally broken":  {avro("{"), avro("{"), true},
		"type":            {avro(`{"type":"string"}`), json(`{"type":"string"}`), false},
		"descriptor":      {protobuf(message), protobuf(base64.StdEncoding.EncodeToString(descriptor)), true},
		"order of fields": {protobuf(message), protobuf("syntax = \"proto3\";\noption go_package = \"x\";\n// Money.\nmessage Pay { string to = 2; int64 cents = 1; }"), true},
		"number":          {protobuf(message), protobuf(with(message, "= 2", "= 3")), false},
		"zigzag":          {protobuf(message), protobuf(with(message, "int64", "sint64")), false},
		"indexes":         {protobuf(message + "message B {}"), protobuf(with(message, "message", "message B {} message")), false},
		"symbols":         {protobuf(enum), protobuf(with(enum, "B =", "C =")), false},
		"map":             {protobuf(enum), protobuf(enum + "\n"), true},
		"path of import":  {protobuf(importing, "a.proto", message), protobuf(with(importing, "a.proto", "b.proto"), "b.proto", message), true},
		"other import":    {protobuf(importing, "a.proto", message), protobuf(importing, "a.proto", with(message, "cents", "euros")), false},
		"annotations":     {json(object), json(with(object, `{"type":"object","required":["a","title"]`, `{"required":["title","a"], "description":"x","type":"object"`)), true},
		"property title":  {json(object), json(with(object, "string", "number")), false},
		"constant":        {json(object), json(with(object, `"x"`, `"y"`)), false},
		"name of $ref":    {json(`{"$ref":"a"}`, "a", object), json(`{"$ref":"b"}`, "b", object), true},
		"meaning of $ref": {json(`{"$ref":"a"}`, "a", object), json(`{"$ref":"a"}`, "a", "{}"), false},
	} {
		if registry.Same(test.a, test.b) != test.want || registry.Same(test.b, test.a) != test.want {
			t.Errorf("%s: want %t", name, test.want)
		}
	}
}
