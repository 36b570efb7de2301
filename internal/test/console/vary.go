package console

import (
	"regexp"
	"slices"
	"strings"
)

// varying matches what differs from run to run.
var varying = regexp.MustCompile(strings.Join([]string{
	`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:[\d.]+(Z| UTC)`, // a time
	`\d{8}T[\d.]+Z(-[\da-f]{12})?`,                // a time in a directory's name, perhaps with a random part
	`\b[\d.]+ \w?B\b`,                             // a size
	`(\d+ (partitions|segments|batches|records), ){4}|\d+ batches of \d+ partitions`, // what check has read
	`\b[\d.]+m?s\b`,      // a duration
	`\b[A-Za-z\d]{22}\b`, // a cluster's ID
}, "|"))

// Vary returns examples that accept other times, sizes, durations and cluster IDs than the page shows. So a page can
// show real output.
func Vary(examples []Example) []Example {
	examples = slices.Clone(examples)
	for i := range examples {
		examples[i].Want = varying.ReplaceAllString(examples[i].Want, "…")
	}
	return examples
}
