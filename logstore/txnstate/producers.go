// Package txnstate has what the transaction coordinator keeps in a store: layout.ProducersFile, and the states in
// __transaction_state. The coordinator goes on from them, and so does a restore.
//
// In klogfs-producers.json, nextProducerId is above all IDs that the store has given out. boot identifies the directory, its disk
// and the machine's boot. If boot has changed, klogfs aborts the open transactions at its start. Losing this file does no harm.
package txnstate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/base/system"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// FarID is where producer IDs begin that counting never reaches. Clients can send any ID, and must not be able to use up the rest.
const FarID = 1 << 61

// Producers is the content of layout.ProducersFile.
type Producers struct {
	// NextProducerID is above all IDs that were given out.
	NextProducerID int64 `json:"nextProducerId"`
	// Boot is the result of system.BootOf when transactions were last begun.
	Boot string `json:"boot"`
}

// ReadProducers reads the file in a log directory.
func ReadProducers(d disk.FS, dir string) (p Producers, _ error) {
	text, err := layout.ReadFile(d, filepath.Join(dir, layout.ProducersFile))
	if err != nil {
		return p, err
	}
	err = json.Unmarshal(text, &p)
	return p, err
}

// IsCopy reports whether a log directory may be another one than that in which transactions were last begun.
func IsCopy(d disk.FS, dir string) bool {
	p, _ := ReadProducers(d, dir) // then it is unknown
	then, _, _ := strings.Cut(p.Boot, " ")
	now, _, _ := strings.Cut(system.BootOf(dir), " ")
	return then == "" || then != now
}

// IsUsed reports whether producers have used the store in some log directories. It may then have transactions to finish.
func IsUsed(d disk.FS, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := d.Stat(filepath.Join(dir, layout.ProducersFile))
		return !errors.Is(err, fs.ErrNotExist) // reading it reports another error
	})
}

// NextProducerID returns an ID above all that the store in some log directories has given out.
func NextProducerID(d disk.FS, dirs []string) (next int64) {
	for _, dir := range dirs {
		p, _ := ReadProducers(d, dir) // package check reports a damaged file
		if p.NextProducerID <= FarID {
			next = max(next, p.NextProducerID)
		}
	}
	return next
}

// WriteProducers writes the file in each log directory.
func WriteProducers(d disk.FS, dirs []string, next int64, withBoot bool) error {
	var failed error
	for _, dir := range dirs {
		p := Producers{NextProducerID: next}
		if withBoot {
			p.Boot = system.BootOf(dir)
		}
		text, err := json.Marshal(p)
		if err == nil {
			err = layout.ReplaceFile(d, filepath.Join(dir, layout.ProducersFile), append(text, '\n'))
		}
		if err != nil && failed == nil { // another disk may still work
			failed = fmt.Errorf("write %s: %w", layout.ProducersFile, err)
		}
	}
	return failed
}
