package fs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Callers of New, CheckMountPoint and Unmount can find these errors with errors.Is.
var (
	errMountPoint  = errors.New("not a mount point")
	errMountOption = errors.New("unknown mount option")
)

// markedError has the text of its error, and also matches a sentinel.
type markedError struct {
	error
	sentinel error
}

// Unwrap returns the error and the sentinel.
func (e markedError) Unwrap() []error { return []error{e.error, e.sentinel} }

// mountPointErrorf returns an errMountPoint whose text is only the formatted message.
func mountPointErrorf(format string, args ...any) error {
	return markedError{fmt.Errorf(format, args...), errMountPoint}
}

// checkOptions returns errMountOption for the first option that isn't known to work.
func checkOptions(options []string) error {
	known := append([]string{"allow_other", "ro", "rw"}, KernelOptions...)
	for _, o := range options {
		if !slices.Contains(known, o) {
			return fmt.Errorf("-o %s: %w: use one of %s", o, errMountOption, strings.Join(known, ", "))
		}
	}
	return nil
}

// markUnknownOption makes the error of a failed mount an errMountOption if an option is unknown. New doesn't
// refuse such options in advance, because the kernel accepts some of them.
func markUnknownOption(err error, options []string) error {
	if checkOptions(options) != nil {
		return markedError{err, errMountOption}
	}
	return err
}
