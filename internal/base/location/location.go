// Package location handles the names of log directories, which are paths or addresses in a bucket.
//
// Package filepath turns s3://BUCKET/PREFIX into s3:/BUCKET/PREFIX, so both forms mean the same. A directory with a copy of a
// bucket's objects has an address too, because the files of the backup are not the files of that directory.
package location

import (
	"path/filepath"
	"strings"
)

// Scheme begins the address of a bucket.
const Scheme = "s3://"

const cleanScheme = "s3:/"

// IsBucket reports whether a name is in a bucket.
func IsBucket(name string) bool {
	return len(name) >= len(cleanScheme) && strings.EqualFold(name[:len(cleanScheme)], cleanScheme)
}

// Abs is like filepath.Abs, but only cleans a name in a bucket.
func Abs(name string) (string, error) {
	if IsBucket(name) {
		return filepath.Clean(cleanScheme + name[len(cleanScheme):]), nil
	}
	return filepath.Abs(name)
}

// Show returns a name as users write it.
func Show(name string) string {
	if IsBucket(name) {
		return showCopies(Address(name))
	}
	return name
}

// ShowAll is like Show for several names.
func ShowAll(names []string) []string {
	shown := make([]string, len(names))
	for i, name := range names {
		shown[i] = Show(name)
	}
	return shown
}

// Join returns some names as users write them, with commas between them.
func Join(names []string) string { return strings.Join(ShowAll(names), ",") }

// ShowIn is like Show for all names in a message.
func ShowIn(text string) string {
	text = strings.ReplaceAll(text, Scheme, cleanScheme)
	return showCopies(strings.ReplaceAll(text, cleanScheme, Scheme))
}

func showCopies(text string) string { return strings.ReplaceAll(text, Scheme+copyBucket+"/", "/") }
