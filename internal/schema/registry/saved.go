package registry

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"runtime/debug"
	"sync"

	"klogfs/internal/schema"
)

// saved is what the lengths of a partition's text depend on.
type saved struct {
	// Program is a checksum of the version of klogfs and its libraries, whose error messages are part of the text.
	Program string       `json:"program,omitzero"`
	Keys    savedAnswers `json:"keys,omitzero"`
	Values  savedAnswers `json:"values,omitzero"`
}

type savedAnswers struct {
	// Sums has the checksum of each answer by its ID.
	Sums map[string]string `json:"sums,omitzero"`
	// Others is a checksum of the contents that answer for all other IDs, if the answers are frozen.
	Others string `json:"others,omitzero"`
}

var program = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo() // nil is a version, too
	return shortSum(sha256.Sum256(fmt.Append(nil, info)))
})

// Save implements format.Schemas.
func (e *edition) Save() (string, bool) {
	keys, keysOK := e.keys.save()
	values, valuesOK := e.values.save()
	s := saved{Keys: keys, Values: values}
	if e.isInUse.Load() {
		s.Program = program()
	}
	text, err := json.Marshal(s)
	return string(text), err == nil && keysOK && valuesOK
}

// Confirm implements format.Schemas. It asks for each schema, so that the answers can't change later.
func (e *edition) Confirm(answers string) bool {
	var s saved
	return json.Unmarshal([]byte(answers), &s) == nil && (s.Program == "" || s.Program == program()) &&
		e.keys.confirm(s.Keys) && e.values.confirm(s.Values)
}

func (all *answers) save() (s savedAnswers, ok bool) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	if len(all.byID) > 0 {
		s.Sums = map[string]string{}
	}
	for id, a := range all.byID {
		s.Sums[id.String()] = a.sum
	}
	s.Others = all.others()
	return s, all.frozen == nil || s.Others != ""
}

// others returns a checksum of the frozen contents if they give all answers, also the earlier ones. Otherwise it returns "".
// The caller must hold mu.
func (all *answers) others() string {
	if all.frozen == nil {
		return ""
	}
	for id, a := range all.byID {
		if all.frozenAnswer(id).sum != a.sum {
			return ""
		}
	}
	return shortSum(sha256.Sum256(fmt.Append(nil, all.frozen.Sum(), all.frozen.notFound)))
}

func (all *answers) confirm(s savedAnswers) bool {
	for name, sum := range s.Sums {
		if id, ok := schema.ParseID(name); !ok || all.get(id).sum != sum {
			return false
		}
	}
	all.mu.RLock()
	defer all.mu.RUnlock()
	return s.Others == "" || s.Others == all.others()
}
