package usertext

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// HidePath is for the error about a file whose path is the value of a property. After a stray backslash, that runs on into the
// next line, which may have a password. So the result names the path only if it has no separator of a key and a value.
func HidePath(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	switch {
	case !ok:
		return err
	case strings.ContainsAny(failed.Path, "=: \t\n"):
		return failed.Err
	}
	return fmt.Errorf("%w (%s)", failed.Err, Escape(Clip(failed.Path, 300)))
}
