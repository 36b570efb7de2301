package catalog

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"

	"klogfs/internal/schema"
)

// maxContract is the most bytes of metadata and rules from which a GUID is computed. Parsing takes many times as much memory.
const maxContract = 256 << 10

// guidFields are the fields of a record that matter only for its GUID. A mistake in them doesn't invalidate the schema.
type guidFields struct {
	GUID string `json:"guid"`
	// MD5 is the GUID in base64. Confluent's registry writes it if the metadata is encrypted.
	MD5 string `json:"md5"`
	Contract
}

// findGUID returns the GUID of the schema, or zero. Most records don't have one. Confluent's registry then uses the MD5
// sum of the text, the references, the metadata and the rules.
func (r *record) findGUID() schema.ID {
	if id, ok := schema.ParseID(strings.ToLower(r.GUID)); ok && id.Number == 0 {
		return id
	}
	if sum, err := base64.StdEncoding.DecodeString(r.MD5); err == nil && len(sum) == md5.Size {
		return schema.ID{GUID: [md5.Size]byte(sum)}
	}
	contract, ok := r.parse()
	if !ok {
		return schema.ID{}
	}
	b := []byte(r.Text)
	for _, ref := range r.References {
		b = binary.BigEndian.AppendUint32(concat(b, ref.Name, ref.Subject), uint32(ref.Version))
	}
	return schema.ID{GUID: md5.Sum(contract.rules.appendTo(contract.metadata.appendTo(b)))}
}

// A parsedContract has nil for the parts that are missing.
type parsedContract struct {
	metadata *metadata
	rules    *ruleSet
}

// parse returns false if a part is malformed or too large.
func (c Contract) parse() (parsed parsedContract, ok bool) {
	ok = parseContract(c.Metadata, &parsed.metadata) && parseContract(c.RuleSet, &parsed.rules)
	return parsed, ok
}

func parseContract(data json.RawMessage, into any) bool {
	return data == nil || len(data) <= maxContract && json.Unmarshal(data, into) == nil
}

type metadata struct {
	Tags       map[string][]string `json:"tags"`
	Properties map[string]string   `json:"properties"`
	Sensitive  []string            `json:"sensitive"`
}

func (m *metadata) appendTo(b []byte) []byte {
	if m == nil {
		return b
	}
	b = append(b, 1)
	for _, path := range sortedAsInJava(maps.Keys(m.Tags)) {
		b = concatSet(concat(b, path), m.Tags[path])
	}
	return concatSet(concatMap(b, m.Properties), m.Sensitive)
}

type ruleSet struct {
	Migration []rule `json:"migrationRules"`
	Domain    []rule `json:"domainRules"`
	Encoding  []rule `json:"encodingRules"`
	EnableAt  string `json:"enableAt"`
}

type rule struct {
	Name, Doc, Kind, Mode, Type, Expr, OnSuccess, OnFailure string

	Tags     []string
	Params   map[string]string
	Disabled bool
}

func (s *ruleSet) appendTo(b []byte) []byte {
	if s == nil {
		return b
	}
	b = append(b, 1)
	for _, r := range slices.Concat(s.Migration, s.Domain, s.Encoding) {
		b = concatSet(concat(b, r.Name, r.Doc, r.Kind, r.Mode, r.Type), r.Tags)
		b = concat(concatMap(b, r.Params), r.Expr, r.OnSuccess, r.OnFailure)
		if r.Disabled {
			b = append(b, 1)
		}
	}
	return concat(b, s.EnableAt)
}

func concat(b []byte, list ...string) []byte {
	for _, s := range list {
		b = append(b, s...)
	}
	return b
}

func concatSet(b []byte, set []string) []byte {
	return concat(b, sortedAsInJava(slices.Values(set))...)
}

// sortedAsInJava returns a set in the order of UTF-16, in which emoji come before some other characters.
func sortedAsInJava(set iter.Seq[string]) []string {
	return slices.Compact(slices.SortedFunc(set, func(a, b string) int {
		return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
	}))
}

func concatMap(b []byte, m map[string]string) []byte {
	for _, key := range sortedAsInJava(maps.Keys(m)) {
		b = concat(b, key, m[key])
	}
	return b
}
