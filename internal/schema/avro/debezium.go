package avro

import "slices"

// debeziumTimes has Debezium's dates and times by their connect.name. Its timestamps come from columns without a zone.
var debeziumTimes = map[string]*logical{
	"io.debezium.time.Date":           new(timeTypes["date"]),
	"io.debezium.time.Time":           new(timeTypes["time-millis"]),
	"io.debezium.time.MicroTime":      new(timeTypes["time-micros"]),
	"io.debezium.time.NanoTime":       {form: formTimeOfDay, base: kindLong, perSecond: 1e9, digits: 9},
	"io.debezium.time.Timestamp":      new(timeTypes["local-timestamp-millis"]),
	"io.debezium.time.MicroTimestamp": new(timeTypes["local-timestamp-micros"]),
	"io.debezium.time.NanoTimestamp":  new(timeTypes["local-timestamp-nanos"]),
}

// debeziumZoned is a timestamp that is a string. Its fraction has no fixed length, so it doesn't sort as text.
const debeziumZoned = "io.debezium.time.ZonedTimestamp"

// parseDebezium returns what a type means to Debezium, or nil.
func parseDebezium(n *node, object map[string]any) *logical {
	const decimal = "io.debezium.data.VariableScaleDecimal"
	name, _ := object["connect.name"].(string)
	if t := debeziumTimes[name]; t != nil && t.base == n.kind {
		return t
	}
	if n.kind == kindRecord && slices.Equal(n.names, []string{"scale", "value"}) && (name == decimal || n.typeName() == decimal) &&
		n.children[0].kind == kindInt && n.children[1].kind == kindBytes {
		return &logical{form: formBigDecimal}
	}
	return nil
}

// writeVariableScale writes a VariableScaleDecimal as a decimal, if the writer wants that. One that is too long for a
// decimal stays a record, as a date that is out of range stays a number.
func (r *renderer) writeVariableScale() bool {
	if !r.w.Debezium {
		return false
	}
	start := r.at
	scale := r.long()
	if tooLong := r.w.Decimal(r.next(int(r.long())), int(scale)) != nil; tooLong {
		r.at = start
		return false
	}
	return true
}
