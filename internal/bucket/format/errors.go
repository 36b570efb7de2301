package format

import "errors"

// Errors when a backup is opened.
var (
	// ErrNoKey is returned for an encrypted backup if no key is given.
	ErrNoKey = errors.New("the backup is encrypted, and no key is given")
	// ErrWrongKey is returned when the backup is encrypted to other keys.
	ErrWrongKey = errors.New("the backup is encrypted with another key")
	// ErrNotEncrypted is returned when a key is given for a backup without encryption. Anybody could have written that.
	ErrNotEncrypted = errors.New("a key is given, but the backup is not encrypted")
	// ErrVersion is returned for a state of a later format.
	ErrVersion = errors.New("the backup has a newer format: upgrade klogfs")
)

// ErrDamaged is returned when an object is missing, or isn't what was written.
var ErrDamaged = errors.New("the backup is damaged")
