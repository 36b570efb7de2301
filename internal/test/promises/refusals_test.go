package promises

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// refusal is an operation that a mount refuses. No refusal depends on the modes of files, which root may ignore.
type refusal struct {
	what, name string
	try        func(path string) error
}

func appending(text string) func(string) error {
	return func(path string) error {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if err != nil {
			return err
		}
		_, err = f.WriteString(text)
		return errors.Join(err, f.Close())
	}
}

func reading(path string) error {
	_, err := os.ReadFile(path)
	return err
}

func mkdir(path string) error { return os.Mkdir(path, 0o755) }

// readRefusals are tried in every mount.
var readRefusals = []refusal{
	{"read", "missing-0/values", reading},
	{"read", "<topic>-0/offset/99999999", reading},
	{"read", "<topic>-0/offset/05", reading},
	{"read", "<topic>-0/time/nonsense", reading},
	{"read", "<topic>-0/time/2200-01-01T00:00", reading},
	{"read", "groups/missing/<topic>-0/offset", reading},
}

// readOnlyRefusals are tried in the mounts that are read-only.
var readOnlyRefusals = []refusal{
	{"write to", "<topic>-0/write", appending("x\n")},
	{"write to", "topics/<topic>/config", appending("retention.ms=1\n")},
	{"mkdir", "topics/new", mkdir},
	{"rmdir", "topics/<topic>", syscall.Rmdir},
}

// storeRefusals are tried in a store.
var storeRefusals = []refusal{
	{"write a long line to", "plain-0/write", appending(strings.Repeat("x", 2000) + "\n")},
	{"write invalid JSON to", "<topic>-0/write.jsonl", appending("{\n")},
	{"write an unknown field to", "<topic>-0/write.jsonl", appending(`{"value":"","nonsense":1}` + "\n")},
	{"write a time in 2200 to", "<topic>-0/write.jsonl", appending(`{"value":"","timestamp":7258118400000}` + "\n")},
	{"write a line without a tab to", "<topic>-0/write.tsv", appending("x\n")},
	{"write zeros to", "<topic>-0/write.batch", appending(strings.Repeat("\x00", 80))},
	{"write a record without a key to", "state-0/write", appending("x\n")},
	{"write an unknown key to", "topics/<topic>/config", appending("nonsense=1\n")},
	{"write an offset after the end to", "groups/billing/<topic>-0/offset", appending("99999\n")},
	{"write an offset after the end to", "<topic>-0/log-start-offset", appending("99999\n")},
	{"write an offset to", "state-0/log-start-offset", appending("1\n")},
	{"write nonsense to", "control", appending("nonsense\n")},
	{"create", "file", appending("x")},
	{"read", "topics/state/keys/missing", reading},
	{"mkdir", "topics/<topic>", mkdir},
	{"mkdir", "topics/a b", mkdir},
	{"mkdir", "<topic>-7", mkdir},
	{"mkdir", "nonsense", mkdir},
	{"rmdir", "plain-0", syscall.Rmdir},
	{"rename", "empty-0", func(path string) error { return syscall.Rename(path, path+"0") }},
}

func (d pathDescriber) describeRefusals() {
	writes := readOnlyRefusals
	if d.source == storeMount {
		writes = storeRefusals
	}
	for _, r := range slices.Concat(readRefusals, writes) {
		err := r.try(d.locate(r.name))
		outcome := fmt.Sprint(err)
		if errno := syscall.Errno(0); errors.As(err, &errno) {
			outcome = unix.ErrnoName(errno)
		}
		d.now.add("%s: %s %s: %s", d.source.name, r.what, r.name, outcome)
	}
}
