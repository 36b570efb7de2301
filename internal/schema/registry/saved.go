package registry

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
)

// saved is what the lengths of a partition's text depend on.
type saved struct {
	// Program is a checksum of the version of klogfs and its libraries, whose error messages are part of the text.
	Program string `json:"program,omitzero"`
	// Text is textVersion, if Program is set.
	Text   int           `json:"text,omitzero"`
	Keys   savedAnswers  `json:"keys,omitzero"`
	Values savedAnswers  `json:"values,omitzero"`
	Serde  serde.Options `json:"serde,omitzero"`
	// Files has the checksums of the schemas that Serde names.
	Files string `json:"files,omitzero"`
}

// textVersion must be raised if values get other JSON. Views with schemas then get new inode numbers.
const textVersion = 1

type savedAnswers struct {
	// Found and Missing have the checksum of each answer by its ID.
	Found   map[string]string `json:"found,omitempty"`
	Missing map[string]string `json:"missing,omitempty"`
	// Others is a checksum of the contents that answer for all other IDs, if the answers are frozen.
	Others string `json:"others,omitzero"`
	// Subject is the latest ID of the topic's subject, if a file has needed that. Then Own has the IDs of Found that are the topic's.
	Subject *int32   `json:"subject,omitempty"`
	Own     []string `json:"own,omitempty"`
}

// hasMissing reports whether some records look as if they had an ID. Another release may know better.
func (s *saved) hasMissing() bool { return len(s.Keys.Missing)+len(s.Values.Missing) > 0 }

var program = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo() // nil is a version, too
	return shortSum(sha256.Sum256(fmt.Append(nil, info)))
})

// Save implements format.Schemas.
func (e *edition) Save() string {
	s := saved{Keys: e.keys.save(), Values: e.values.save(), Serde: e.serde, Files: e.fileSums()}
	if e.inUse.Load() || s.hasMissing() || e.serde != (serde.Options{}) {
		s.Program = program()
		s.Text = textVersion
	}
	text, _ := json.Marshal(s) // it has only strings
	return string(text)
}

// Confirm implements format.Schemas. It asks for each schema, so that the answers can't change later.
func (e *edition) Confirm(answers string) bool {
	var s saved
	return json.Unmarshal([]byte(answers), &s) == nil && e.hasOptionsOf(&s) && (s.Program == "" && !s.hasMissing() || s.Program == program()) &&
		e.keys.confirm(s.Keys) && e.values.confirm(s.Values)
}

// Matches is like Confirm, but also accepts the answers of another release with the same text. An upgrade must not give such
// views new inode numbers.
func (e *edition) Matches(answers string) bool {
	var s saved
	if json.Unmarshal([]byte(answers), &s) != nil {
		return false
	}
	wasDecoded := len(s.Keys.Found)+len(s.Values.Found) > 0 || s.Serde != (serde.Options{})
	return (!wasDecoded || s.Text == textVersion) && e.hasOptionsOf(&s) && e.keys.confirm(s.Keys) && e.values.confirm(s.Values)
}

func (e *edition) hasOptionsOf(s *saved) bool { return s.Serde == e.serde && s.Files == e.fileSums() }

func (all *answers) save() (s savedAnswers) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	if latest := all.subject.Load(); latest != nil {
		s.Subject = &latest.id
	}
	if len(all.byID) == 0 {
		return s
	}
	s.Found = map[string]string{}
	s.Missing = map[string]string{}
	s.Others = all.others()
	for id, a := range all.byID {
		if a.err == nil {
			s.Found[id.String()] = a.sum
		} else {
			s.Missing[id.String()] = a.sum
		}
		if s.Subject != nil && all.isOwn(a.schema) {
			s.Own = append(s.Own, id.String())
		}
	}
	slices.Sort(s.Own)
	return s
}

// others returns a checksum of the frozen contents, or "". The caller must hold mu.
func (all *answers) others() string {
	if all.frozen == nil {
		return ""
	}
	return shortSum(sha256.Sum256(fmt.Append(nil, all.frozen.Sum(), all.frozen.notFound)))
}

func (all *answers) confirm(s savedAnswers) bool {
	if s.Subject != nil && *s.Subject != all.latest().id {
		return false
	}
	for _, sums := range []map[string]string{s.Found, s.Missing} { // the missing ones may freeze the answers
		for name, sum := range sums {
			id, ok := schema.ParseID(name)
			if !ok || all.get(id).sum != sum {
				return false
			}
			if s.Subject != nil && all.isOwn(all.get(id).schema) != slices.Contains(s.Own, name) {
				return false
			}
		}
	}
	return s.Others == "" || all.confirmOthers(s)
}

// confirmOthers reports whether the IDs that weren't saved get the answers of the same frozen contents.
func (all *answers) confirmOthers(s savedAnswers) bool {
	all.mu.RLock()
	defer all.mu.RUnlock()
	if s.Others != all.others() {
		return false
	}
	for id, a := range all.byID {
		if name := id.String(); s.Found[name] == "" && s.Missing[name] == "" && all.frozenAnswer(id).sum != a.sum {
			return false
		}
	}
	return true
}
