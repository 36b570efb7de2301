package protobuf

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"klogfs/internal/test/fixture"
)

const allMaps = `map<string, M> m1 = 41; map<sint32, string> m2 = 42; map<uint64, E> m3 = 43; map<bool, bytes> m4 = 44;
	map<fixed32, float> m5 = 45; map<sfixed64, N> m6 = 46;`

// allScalars returns a field of each scalar type, with numbers that begin with a digit.
func allScalars(label, digit string) string {
	return strings.NewReplacer("@", label, "#", digit).Replace(`@ double a# = #01; @ float b# = #02; @ int32 c# = #03; @ int64 d# = #04;
		@ uint32 e# = #05; @ uint64 f# = #06; @ sint32 g# = #07; @ sint64 h# = #08; @ fixed32 i# = #09; @ fixed64 j# = #10;
		@ sfixed32 k# = #11; @ sfixed64 l# = #12; @ bool n# = #13; @ string o# = #14; @ bytes p# = #15; @ E q# = #16;`)
}

var variedSchemas = map[string]string{
	"proto3": proto3 + `message M { N n = 3; M m = 1; oneof o { M a = 7; int32 b = 2; N c = 4; } repeated M r = 5; optional string s = 6;` +
		allScalars("", "1") + allScalars("repeated", "2") + allMaps + `}
		message N { oneof p { N n = 1; string s = 2; } int32 i = 4; oneof q { bool b = 3; N o = 5; } repeated sint32 r = 6; }
		enum E { Z = 0; TWO = 2; LOW = -1; ONE = 1; }`,
	"proto2": `message M { repeated group G = 1 { optional M m = 1; } optional group H = 2 { repeated int32 r = 1; required N n = 2; }
		oneof o { group I = 3 { optional int32 a = 1; optional int32 b = 2; } string s = 4; } extensions 200 to 400;` + allScalars("optional", "1") +
		allMaps + `} message N { optional F f = 1; extensions 2 to 9; } enum E { Z = 0; ONE = 1; } enum F { TWO = 2; }
		extend M {` + allScalars("repeated", "2") + `} extend N { optional N x = 3; optional string y = 2; repeated N z = 4; }`,
	"edition": `edition = "2023"; option features.message_encoding = DELIMITED; message M { M m = 1; repeated N n = 2; string s = 3;
		string t = 4 [features.utf8_validation = NONE]; E e = 5 [features.field_presence = IMPLICIT]; extensions 6 to 7;` + allMaps + `}
		message N { int32 a = 2; repeated int32 b = 1; } enum E { Z = 0; ONE = 1; } extend M { string x = 6; M y = 7; }`,
	"well-known": strings.Replace(holder("M"), "v = 1;", `v = 1; google.protobuf.Timestamp a = 2; google.protobuf.Duration b = 3;
		google.protobuf.Struct c = 4; google.protobuf.Value d = 5; google.protobuf.Any e = 6; google.protobuf.FieldMask f = 7;
		google.protobuf.Int32Value g = 8; google.protobuf.StringValue h = 9; google.type.Date i = 10; google.type.TimeOfDay j = 11;
		google.type.Decimal k = 12; confluent.type.Decimal l = 13; google.protobuf.NullValue n = 14;`, 1),
	"imitation": proto3 + `package google.protobuf; message M { Value v = 1; Timestamp t = 2; Struct s = 3; } enum E { Z = 0; }
		message Value { E null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4; Struct struct_value = 5;
		M list_value = 6; } message Struct { repeated Value fields = 1; } message Timestamp { oneof o { int64 seconds = 1; int32 nanos = 2; } }`,
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// appendFields appends fields in any order. They are often repeated, and sometimes unknown or of another wire type.
func appendFields(b []byte, r *rand.Rand, p *plan, depth int) []byte {
	var f *field
	for range r.IntN(max(9-2*depth, 1)) {
		if len(p.fields) > 0 && (f == nil || r.IntN(3) > 0) {
			f = pick(r, p.fields...)
		}
		if f == nil || r.IntN(40) == 0 {
			f = &field{number: protowire.Number(1 + r.IntN(20)), wire: pick[protowire.Type](r, 0, 1, 2, 3, 5)}
		}
		if f.repeated && f.message == nil && f.wire != protowire.BytesType && r.IntN(2) == 0 {
			var packed []byte
			for range r.IntN(4) {
				packed = appendValue(packed, r, f, depth)
			}
			b = append(b, delimited(f.number, string(packed))...)
		} else {
			b = appendValue(protowire.AppendTag(b, f.number, f.wire), r, f, depth)
		}
	}
	return b
}

func appendValue(b []byte, r *rand.Rand, f *field, depth int) []byte {
	n := pick(r, 0, 1, 2, 12, 1<<31, 1<<32, math.MaxUint64, r.Uint64(), r.Uint64()>>r.IntN(64))
	switch {
	case f.wire == protowire.VarintType:
		return protowire.AppendVarint(b, n)
	case f.wire == protowire.Fixed32Type:
		return protowire.AppendFixed32(b, uint32(n))
	case f.wire == protowire.Fixed64Type:
		return protowire.AppendFixed64(b, n)
	case f.wire == protowire.StartGroupType:
		if f.message != nil {
			b = appendFields(b, r, f.message, depth+1)
		}
		return protowire.AppendTag(b, f.number, protowire.EndGroupType)
	case f.message != nil:
		return protowire.AppendBytes(b, appendFields(nil, r, f.message, depth+1))
	case r.IntN(30) == 0:
		return protowire.AppendString(b, "\xff")
	}
	return protowire.AppendString(b, pick(r, "", "a", "b{", "é\"\n", "1.5", "x/N", "/google.protobuf.Duration", "\x08\x01"))
}

// randomFields returns fields for the first message type. Some are damaged.
func randomFields(r *rand.Rand, d *decoder) []byte {
	b := appendFields(nil, r, d.top[0], 0)
	if len(b) > 0 && r.IntN(4) == 0 {
		b[r.IntN(len(b))] ^= 1 << r.IntN(8)
		b = b[:pick(r, len(b), len(b), r.IntN(len(b)))]
	}
	return b
}

func TestAgreesWithLibrary(t *testing.T) {
	for name, text := range variedSchemas {
		t.Run(name, func(t *testing.T) {
			d, err := Compile(newSchema(text))
			if err != nil {
				t.Fatal(err)
			}
			const count = 4000
			r, valid := fixture.Rand(0), 0
			for range count {
				if compareWithLibrary(t, d.(*decoder), randomFields(r, d.(*decoder))) {
					valid++
				}
			}
			if valid < count/3 || valid == count {
				t.Errorf("%d of %d payloads are valid", valid, count)
			}
		})
	}
}
