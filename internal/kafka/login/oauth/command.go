package oauth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// Token is a Source.
func (c Command) Token(ctx context.Context) (Token, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	if info, err := os.Stat(cmd.Path); cmd.Err == nil && err == nil && info.Mode()&0o022 != 0 {
		return Token{}, fmt.Errorf("%s can be changed by other users: run chmod go-w %s", c, usertext.ShellPath(cmd.Path))
	}
	var stdout, stderr limitedBuffer
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = c.Dir, &stdout, &stderr, time.Second
	// In a session of its own, it can't wait for the terminal, and its children end with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	switch err := cmd.Run(); {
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
