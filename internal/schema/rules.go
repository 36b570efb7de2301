package schema

import (
	"encoding/json"
	"slices"
	"strings"
)

// Encrypts reports whether the "ruleSet" of a registered schema has a rule that encrypts. If it can't be parsed, it may.
func Encrypts(ruleSet json.RawMessage) bool {
	type rule struct {
		Type     string
		Disabled bool
	}
	var set struct{ DomainRules, EncodingRules []rule }
	if len(ruleSet) > 0 && json.Unmarshal(ruleSet, &set) != nil {
		return true
	}
	return slices.ContainsFunc(append(set.DomainRules, set.EncodingRules...), func(r rule) bool {
		return !r.Disabled && strings.HasPrefix(strings.ToUpper(r.Type), "ENCRYPT")
	})
}
