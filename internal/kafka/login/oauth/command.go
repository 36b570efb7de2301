package oauth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// Command is a program that prints a token, or JSON with token and extensions. It runs without a shell.
type Command struct {
	// Args begins with the program.
	Args    []string
	Dir     string
	Timeout time.Duration
}

// String names the command in messages. Its arguments may be secret.
func (c Command) String() string { return "the token command " + usertext.ShellWord(c.Args[0]) }

// CheckPrivate returns an error if another user than this one and root can change a file.
func CheckPrivate(path string, info fs.FileInfo) error {
	path = usertext.ShellPath(path)
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() {
		return fmt.Errorf("runs only from a file that belongs to you or to root, but %s belongs to user %d: use a copy", path, owner)
	}
	if info.Mode()&0o022 != 0 {
		return fmt.Errorf("runs only from a file that other users can't write: run chmod go-w %s", path)
	}
	return nil
}

// launcher matches the usual programs that run their first argument.
var launcher = lazy.Regexp(`(?:^|/)(?:env|(?:ba|da|k|z)?sh|python[\d.]*|perl|ruby|node)$`)

// checkPrograms returns an error if other users can change the program, or the script that it runs.
func (c Command) checkPrograms() error {
	for _, word := range c.Args {
		if strings.HasPrefix(word, "-") || strings.Contains(word, "=") {
			continue
		}
		local := word
		if !filepath.IsAbs(word) {
			local = filepath.Join(c.Dir, word)
		}
		found, _ := exec.LookPath(word) // starting it tells if it is missing
		for _, path := range []string{found, local} {
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				if err := CheckPrivate(path, info); err != nil {
					return fmt.Errorf("%s %w", c, err)
				}
			}
		}
		if !launcher().MatchString(word) {
			break
		}
	}
	return nil
}

// Token is a Source.
func (c Command) Token(parent context.Context) (Token, error) {
	if err := c.checkPrograms(); err != nil {
		return Token{}, err
	}
	ctx, cancel := context.WithTimeout(parent, c.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	var stdout, stderr limitedBuffer
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = c.Dir, &stdout, &stderr, time.Second
	// In a session of its own, it can't wait for the terminal, and its children end with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	switch err := cmd.Run(); {
	case err != nil && parent.Err() != nil:
		return Token{}, fmt.Errorf("%w: %s was still running when the operation ended: check that it asks no questions, or raise --timeout", ErrUnavailable, c)
	case err != nil && ctx.Err() != nil:
		return Token{}, fmt.Errorf("%w: %s didn't finish in time: check that it asks no questions, or raise klogfs.oauth.command.timeout.ms", ErrUnavailable, c)
	case errors.As(err, new(*exec.ExitError)):
		return Token{}, fmt.Errorf("%s failed with %w%s", c, err, c.lastWords(stdout.data, stderr.data))
	case err != nil && !errors.Is(err, exec.ErrWaitDelay): // it may leave an agent running
		return Token{}, fmt.Errorf("%s can't be started: %w", c, cmp.Or(errors.Unwrap(err), err))
	case stdout.full:
		return Token{}, fmt.Errorf("%s printed more than %d bytes", c, maxAnswer)
	}
	token, err := Parse(stdout.data)
	if err != nil {
		return Token{}, fmt.Errorf("the output of %s: %w", c, err)
	}
	return token, nil
}

var secretVariable = lazy.Regexp(`(?i)^\w*(?:secret|token|passw|key)\w*=(.{4,})`)

// lastWords returns the end of a command's error output, for a message. It leaves out all that may be secret: the
// arguments, the output, values from the environment, and the trace of a shell.
func (c Command) lastWords(stdout, stderr []byte) string {
	secrets := slices.Concat(c.Args[1:], strings.Fields(string(stdout)))
	secrets = slices.DeleteFunc(secrets, func(word string) bool { return len(word) < 4 })
	for _, variable := range os.Environ() {
		if m := secretVariable().FindStringSubmatch(variable); m != nil {
			secrets = append(secrets, m[1])
		}
	}
	lines := slices.DeleteFunc(strings.Split(string(stderr), "\n"), func(line string) bool { return strings.TrimSpace(line) == "" || line[0] == '+' })
	if len(lines) == 0 {
		return ": run it yourself to see why"
	}
	return ": " + Redact(lines[len(lines)-1], secrets...)
}

// Parse returns the token in a file or in the output of a command.
func Parse(text []byte) (Token, error) {
	text, err := usertext.Clean(text)
	if err != nil {
		return Token{}, err
	}
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return NewToken(string(text))
	}
	var a answer
	if json.Unmarshal(text, &a) != nil { // its error may quote the token
		return Token{}, errors.New(`must be a token, or JSON such as {"token": "...", "extensions": {"name": "value"}}`)
	}
	return a.token()
}

// limitedBuffer keeps the first maxAnswer bytes.
type limitedBuffer struct {
	data []byte
	full bool
}

// Write implements io.Writer.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	room := maxAnswer - len(b.data)
	b.data, b.full = append(b.data, p[:min(len(p), room)]...), b.full || len(p) > room
	return len(p), nil
}
