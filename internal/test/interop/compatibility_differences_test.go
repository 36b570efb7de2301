package interop

import "strings"

// A verdictDifference has klogfs's verdict, and the reason why Apicurio has another one.
type verdictDifference struct{ verdict, reason string }

const ignoresDecimals = "Java's library ignores a decimal's scale and precision, which the specification compares"

// knownVerdictDifferences returns the differences by the name of a pair and a level. Where the registries disagree,
// klogfs follows the format's specification and Confluent's rules.
func knownVerdictDifferences() map[string]verdictDifference {
	const backward, forward, both = "BACKWARD", "FORWARD", "BACKWARD FORWARD"
	known := map[string]verdictDifference{}
	add := func(pair, levels, verdict, reason string) {
		for level := range strings.FieldsSeq(levels) {
			known[pair+" "+level] = verdictDifference{verdict, reason}
		}
	}

	const names = "Apicurio ignores the name of a record, which the specification compares"
	add("AVRO renamed record", both, refuses, names)
	add("AVRO alias of a record", forward, refuses, names)
	add("AVRO alias in a namespace", both, refuses, names)
	const namespaces = "Apicurio compares the namespace of an enum, which the specification ignores"
	add("AVRO enum to named", backward, accepts, namespaces)
	add("AVRO defaultEnum to named", backward, accepts, namespaces)
	add("AVRO enum to longEnum", forward, refuses, "Apicurio ignores a symbol that the reader lacks")
	add("AVRO cents to mills", both, refuses, ignoresDecimals)
	add("AVRO mills to moreCents", both, refuses, ignoresDecimals)
	add("AVRO cents to moreCents", forward, refuses, ignoresDecimals)

	for _, group := range protobufGroups {
		for _, pair := range typePairs("PROTOBUF", strings.Clone, strings.Fields(group)...) {
			add(pair.name, both, accepts, "Apicurio refuses each new type, even if it is written in the same way")
		}
	}
	const removal = "Apicurio refuses to remove a field or a symbol, but a reader skips or keeps what it doesn't know"
	add("PROTOBUF added field", forward, accepts, removal)
	add("PROTOBUF added symbol", forward, accepts, removal)
	add("PROTOBUF reserved field", backward, accepts, removal)
	add("PROTOBUF reserved field", forward, accepts, "Apicurio refuses to use a reserved number, which the writer doesn't write")
	const fieldNames = "Apicurio ties a field's name to its number, but records have no names"
	add("PROTOBUF renamed field", both, accepts, fieldNames)
	add("PROTOBUF new number", both, accepts, fieldNames)
	const labels = "Apicurio refuses each new label, even if the reader can parse the field"
	add("PROTOBUF list of numbers", backward, accepts, labels)
	add("PROTOBUF list of strings", both, accepts, labels)
	add("PROTOBUF package", both, refuses, "Apicurio ignores the package, which is part of each message's name")
	add("PROTOBUF two moved to a oneof", backward, refuses, "Apicurio ignores that the reader keeps only one of the fields")

	for place := range strings.FieldsSeq("root property items definition nullable") {
		open, closed := "JSON open "+place+": ", "JSON closed "+place+": "
		add(open+"added property for any value", backward, accepts, "Apicurio refuses it, though no value becomes invalid")
		add(closed+"added required property with a default", backward, accepts, "Apicurio ignores defaults")
	}
	return known
}
