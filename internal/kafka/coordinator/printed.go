package coordinator

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"strings"
)

// For some values, Kafka's dump tool changes the JSON of Kafka's converters: it prints the
// name of a transaction's state, and decodes the bytes that members of a consumer group
// have sent.

// stateNames has the states of a transaction by number.
var stateNames = []string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

// nameState replaces the number of a transaction's state with its name. An unknown number
// becomes a string. No string comes before this field, so the first match is the field
// itself.
func nameState(json string) string {
	const field = `"transactionStatus":`
	before, rest, _ := strings.Cut(json, field)
	name, after, _ := strings.Cut(rest, ",")
	if state, err := strconv.Atoi(name); err == nil && state >= 0 && state < len(stateNames) {
		name = stateNames[state]
	}
	return before + field + `"` + name + `",` + after
}

// The types in schemas.txt for the bytes that members send, and the newest version of
// these.
const (
	consumers     = "consumer"
	subscription  = 0
	assignment    = 1
	newestVersion = 3

	groupMetadata = 2
)

// decodeMembers replaces the subscriptions and assignments of a consumer group's members
// with their decoded values. If decoding fails, the bytes stay. Quotes in strings are
// escaped, so only fields match.
func decodeMembers(json string) string {
	if !strings.Contains(json, `"protocolType":"consumer"`) {
		return json
	}
	json = decodeField(json, `"subscription":`, subscription)
	return decodeField(json, `"assignment":`, assignment)
}

func decodeField(json, name string, typ int16) string {
	var dst []byte
	for {
		before, rest, ok := strings.Cut(json, name+`"`)
		if !ok {
			return string(append(dst, json...))
		}
		text, after, _ := strings.Cut(rest, `"`)
		dst = append(append(dst, before...), name...)
		if decoded, ok := memberJSON(typ, text); ok {
			dst = append(dst, decoded...)
		} else {
			dst = append(append(append(dst, '"'), text...), '"')
		}
		json = after
	}
}

func memberJSON(typ int16, text string) ([]byte, bool) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, false
	}
	version, ok := prefix(b)
	if !ok {
		return nil, false
	}
	known := min(max(version, 0), newestVersion)
	r := reader{b: b[2:]}
	dst := schemas()[recordKind{consumers, typ, true, known}].appendJSON(nil, &r)
	// Kafka decodes versions that are too old like the oldest one, and versions that are
	// too new like the newest one. But the latter fails if there are partitions.
	tooNew := version > newestVersion && bytes.Contains(dst, []byte(`{"topic":`))
	return dst, !r.bad && !tooNew
}
