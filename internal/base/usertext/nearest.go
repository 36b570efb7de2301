package usertext

import (
	"strings"

	"github.com/xrash/smetrics"
)

var separators = strings.NewReplacer("_", ".", "-", ".")

// NearMiss returns the known key that somebody probably meant by an unknown one, or "". Such a key has a typo, other
// separators, letter case or quotes, or the prefix of another program.
func NearMiss(key string, known []string) string {
	const longest = 200
	if len(key) > longest {
		return ""
	}
	plain := separators.Replace(strings.ToLower(strings.TrimFunc(key, func(c rune) bool { return c > '~' || strings.ContainsRune(` "'{`, c) })))
	best, fewest := "", 3
	for _, k := range known {
		edits := fewest
		switch lower := strings.ToLower(k); {
		case strings.Contains(k, ".") && strings.HasSuffix(plain, "."+lower):
			edits = 2
		case len(plain)-len(k) < fewest && len(k)-len(plain) < fewest:
			edits = smetrics.WagnerFischer(plain, lower, 1, 1, 1)
		}
		if edits < fewest && edits < len(k)/2 {
			best, fewest = k, edits
		}
	}
	return best
}
