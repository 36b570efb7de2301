package usertext

import "strings"

// SplitList splits a list at its commas. It omits empty elements.
func SplitList(s string) []string {
	var all []string
	for _, element := range strings.Split(s, ",") {
		if element = strings.TrimSpace(element); element != "" {
			all = append(all, element)
		}
	}
	return all
}
