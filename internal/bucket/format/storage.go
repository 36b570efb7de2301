package format

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
)

// Values of Storage.SSE. NoSSE is only for Storage.With.
const (
	NoSSE      = "none"
	SSES3      = "AES256"
	SSEKMS     = "aws:kms"
	SSEKMSDual = "aws:kms:dsse"
)

// Storage says how the service is to store new objects. An empty field leaves that to the bucket.
type Storage struct {
	// SSE is the kind of server-side encryption, and KMSKey its key.
	SSE, KMSKey string
	// Class is the storage class of the objects below DataPrefix.
	Class string
}

// UsesKMS reports whether the kind of encryption can have a key.
func (s Storage) UsesKMS() bool { return s.SSE == SSEKMS || s.SSE == SSEKMSDual }

// With returns the settings after a user has chosen some. A key implies KMS.
func (s Storage) With(chosen Storage) Storage {
	s.SSE = cmp.Or(chosen.SSE, s.SSE)
	s.KMSKey = cmp.Or(chosen.KMSKey, s.KMSKey)
	s.Class = cmp.Or(chosen.Class, s.Class)
	switch {
	case s.UsesKMS():
	case chosen.KMSKey != "":
		s.SSE = SSEKMS
	default:
		s.KMSKey = ""
	}
	if s.SSE == NoSSE {
		s.SSE = ""
	}
	return s
}

// storageFile stands for State.Storage among the files at the root, because earlier releases refuse a new kind of line. It has
// the inode number 0, and is never in the Files of a state that was read.
const storageFile = "klogfs-storage.txt"

// addTo returns the files at the root as they are stored.
func (s Storage) addTo(files Listing) Listing {
	all := Listing{}
	maps.Copy(all, files)
	delete(all, storageFile) // an uploaded directory must not bring settings along
	if s != (Storage{}) {
		values := url.Values{"sse": {s.SSE}, "kms-key": {s.KMSKey}, "class": {s.Class}}
		all[storageFile] = &File{Tail: []byte(values.Encode())}
	}
	return all
}

// takeStorage undoes addTo.
func takeStorage(files Listing) (Storage, error) {
	f := files[storageFile]
	if f == nil {
		return Storage{}, nil
	}
	delete(files, storageFile)
	values, err := url.ParseQuery(string(f.Tail))
	if err != nil {
		return Storage{}, fmt.Errorf("%w: %s: %w", ErrDamaged, storageFile, err)
	}
	return Storage{SSE: values.Get("sse"), KMSKey: values.Get("kms-key"), Class: values.Get("class")}, nil
}
