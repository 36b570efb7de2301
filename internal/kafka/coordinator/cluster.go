package coordinator

import (
	"math"
	"strconv"
	"strings"
)

// cluster is the name of __cluster_metadata in schemas.txt.
const cluster = "cluster"

// clusterTypes has the names of the record types of __cluster_metadata
// (org.apache.kafka.common.metadata.MetadataRecordType). Unused numbers have no name.
var clusterTypes = [...]string{
	0: "REGISTER_BROKER", 1: "UNREGISTER_BROKER", 2: "TOPIC", 3: "PARTITION", 4: "CONFIG", 5: "PARTITION_CHANGE",
	7: "FENCE_BROKER", 8: "UNFENCE_BROKER", 9: "REMOVE_TOPIC", 10: "DELEGATION_TOKEN", 11: "USER_SCRAM_CREDENTIAL",
	12: "FEATURE_LEVEL", 14: "CLIENT_QUOTA", 15: "PRODUCER_IDS", 17: "BROKER_REGISTRATION_CHANGE", 18: "ACCESS_CONTROL_ENTRY",
	19: "REMOVE_ACCESS_CONTROL_ENTRY", 20: "NO_OP", 21: "ZK_MIGRATION_STATE", 22: "REMOVE_USER_SCRAM_CREDENTIAL",
	23: "BEGIN_TRANSACTION", 24: "END_TRANSACTION", 25: "ABORT_TRANSACTION", 26: "REMOVE_DELEGATION_TOKEN",
	27: "REGISTER_CONTROLLER", 28: "CLEAR_ELR", 29: "UNREGISTER_CONTROLLER",
}

// ClusterValue decodes the value of a record of __cluster_metadata to JSON of the form
// {"type":"TOPIC_RECORD","version":0,"data":{…}}. The records have no keys. It returns
// false if the type or version is unknown, or if the bytes don't match the schema exactly.
func ClusterValue(_, value []byte) (string, bool) {
	r := reader{b: value}
	frame, typ, version := r.uvarint(), r.uvarint(), r.uvarint()
	if r.bad || frame != 1 || typ < 0 || typ >= len(clusterTypes) || version < 0 || version > math.MaxInt16 {
		return "", false
	}
	schema := schemas()[recordKind{cluster, int16(typ), true, int16(version)}]
	if schema == nil {
		return "", false
	}
	dst := append([]byte(`{"type":"`), clusterTypes[typ]...)
	dst = strconv.AppendInt(append(dst, `_RECORD","version":`...), int64(version), 10)
	dst = schema.appendJSON(append(dst, `,"data":`...), &r)
	return string(append(dst, '}')), !r.bad && len(r.b) == 0
}

// appendDouble appends a number in the format of Java's Double.toString: with at least one
// decimal place, and with an exponent for numbers below 10⁻³ and from 10⁷. NaN and infinity
// become JSON strings.
func appendDouble(dst []byte, bits uint64) []byte {
	v := math.Float64frombits(bits)
	size := math.Abs(v)
	switch {
	case math.IsNaN(v):
		return append(dst, `"NaN"`...)
	case math.IsInf(v, 0):
		return append(append(append(dst, '"'), strings.TrimPrefix(strconv.FormatFloat(v, 'g', -1, 64), "+")+"inity"...), '"')
	}
	const minPlain, maxPlain = 1e-3, 1e7
	if v == 0 || size >= minPlain && size < maxPlain {
		text := strconv.FormatFloat(v, 'f', -1, 64)
		if !strings.Contains(text, ".") {
			text += ".0"
		}
		return append(dst, text...)
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(v, 'e', -1, 64), "e")
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	n, _ := strconv.Atoi(exponent) // FormatFloat always writes a number
	return strconv.AppendInt(append(append(dst, digits...), 'E'), int64(n), 10)
}
