package mounted

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"klogfs/internal/base/lazy"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

func (m *Mount) path(elem ...string) string {
	return filepath.Join(append([]string{m.point}, elem...)...)
}

func readNames(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// write writes a text to a file of the mount.
func (m *Mount) write(text string, flags int, elem ...string) error {
	return m.change(func(path string) error {
		f, err := tree.OpenFile(path, flags)
		if err != nil {
			return err
		}
		_, err = f.WriteString(text)
		return cmp.Or(err, f.Close())
	}, elem...)
}

// change calls a function that changes a file, unless the source is read-only.
func (m *Mount) change(change func(path string) error, elem ...string) error {
	if m.opts.ReadOnly || !m.status.Writable {
		return fmt.Errorf("%s: %w", m.name, partition.ErrReadOnly)
	}
	if err := m.checkVersion(); err != nil {
		return err
	}
	return change(m.path(elem...))
}

func isGone(err error) bool { return errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESTALE) }

// meanings has the error of a source for each of some errnos.
type meanings map[syscall.Errno]error

var usualMeanings = meanings{
	syscall.ENOENT:    logstore.ErrUnknownTopic,
	syscall.EEXIST:    logstore.ErrTopicExists,
	syscall.EBUSY:     source.ErrActiveGroup,
	syscall.ETIMEDOUT: source.ErrTimeout,
}

// translate returns the error of a source for that of a file. name is the topic, partition or group. own has the errnos
// that mean something special for this file.
func translate(err error, name string, own meanings) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	if meaning := cmp.Or(own[errno], usualMeanings[errno]); meaning != nil {
		return fmt.Errorf("%s: %w", name, meaning)
	}
	return err
}

// translateDeletion is like translate, for the error of a deletion.
func (m *Mount) translateDeletion(err error, name string, own meanings) error {
	if errors.Is(err, syscall.EPERM) && !m.status.AllowDelete {
		const reason = "the mount %s deletes nothing: mount it again with --allow-delete, or give its source instead"
		return &refusal{fmt.Sprintf(reason, m.name), err}
	}
	return translate(err, name, own)
}

var repeatCount = lazy.Regexp(` \(\d+ times\)$`)

// writeWithReason writes a text. An errno says little, so if the mount refuses the text, the error has its reason.
func (m *Mount) writeWithReason(name, text string, flags int, file string, own meanings) error {
	cause := m.write(text, os.O_WRONLY|flags, file)
	err := translate(cause, name, own)
	if failed, ok := errors.AsType[*os.PathError](cause); !ok || failed.Op == "open" || errors.Is(cause, os.ErrNotExist) {
		return err
	}
	return m.withReason(err, file)
}

// withReason returns an error with the reason for the last refusal of a file, if the mount tells it.
func (m *Mount) withReason(err error, file string) error {
	refusals, _ := tree.ReadFile(m.path(tree.ErrorsFile)) // without it, the errno must do
	for _, line := range slices.Backward(strings.Split(string(refusals), "\n")) {
		if _, reason, ok := strings.Cut(line, " "+file+": "); ok {
			return &refusal{repeatCount().ReplaceAllString(reason, ""), err}
		}
	}
	return err
}

// refusal is an error with the reason that a mount gives for it.
type refusal struct {
	reason string
	err    error
}

func (r *refusal) Error() string { return r.reason }

func (r *refusal) Unwrap() error { return r.err }
