package usertext

import (
	"fmt"
	"slices"
	"strings"
)

// Summary returns the first of some names in order, and the number of the others.
func Summary(names []string) string {
	const most = 10
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
