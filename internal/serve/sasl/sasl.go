// Package sasl is the server's side of the logins PLAIN (RFC 4616) and SCRAM (RFC 5802), as Kafka's clients use them.
package sasl

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"

	"klogfs/internal/base/usertext"
)

// Mechanisms has the names of the mechanisms.
var Mechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

// Errors of a login.
var (
	// ErrWrong is returned for an unknown user, and for a wrong password.
	ErrWrong = errors.New("wrong user or password")
	// ErrMalformed is returned for a message that the mechanism doesn't have.
	ErrMalformed = errors.New("malformed SASL message")
)

// Users has the passwords of users. It is safe for concurrent use.
type Users struct {
	passwords map[string]string
	// secret gives each name a salt, and unknown users a password that nobody has. So their logins look like those of others.
	secret string
}

// ReadUsers reads a file with a line NAME=PASSWORD for each user. Its errors never contain a password.
func ReadUsers(path string) (*Users, error) {
	text, err := usertext.ReadFile(path, usertext.MaxSettings)
	if err != nil {
		return nil, err
	}
	users, err := parseUsers(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return users, nil
}

func parseUsers(text string) (*Users, error) {
	u, number := &Users{passwords: map[string]string{}, secret: rand.Text()}, 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, password, _ := strings.Cut(line, "=")
		name, password = strings.TrimSpace(name), strings.TrimSpace(password)
		if name == "" || password == "" {
			return nil, fmt.Errorf("line %d is not NAME=PASSWORD", number)
		}
		if _, twice := u.passwords[name]; twice {
			return nil, fmt.Errorf("line %d repeats a user: remove one of the lines", number)
		}
		u.passwords[name] = password
	}
	if len(u.passwords) == 0 {
		return nil, errors.New("no users: write a line NAME=PASSWORD for each")
	}
	return u, nil
}

func (u *Users) password(name string) string {
	if password, ok := u.passwords[name]; ok {
		return password
	}
	return u.secret
}

// Has reports whether a user has a password.
func (u *Users) Has(name, password string) bool {
	// Hashes have the same length, so the time of the comparison tells nothing.
	got := sha256.Sum256([]byte(password))
	want := sha256.Sum256([]byte(u.password(name)))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// A Login is one attempt to log in.
type Login interface {
	// Step returns the answer to a message of the client. After an error, the login has failed.
	Step(message []byte) (answer []byte, done bool, err error)
	// User returns the name that the client has given.
	User() string
}

// Begin starts a login. It returns nil for an unknown mechanism.
func (u *Users) Begin(mechanism string) Login {
	switch mechanism {
	case "PLAIN":
		return &plain{users: u}
	case "SCRAM-SHA-256":
		return &scram{users: u, hash: sha256.New}
	case "SCRAM-SHA-512":
		return &scram{users: u, hash: sha512.New}
	}
	return nil
}

type plain struct {
	users *Users
	user  string
}

// User implements Login.
func (p *plain) User() string { return p.user }

// Step implements Login.
func (p *plain) Step(message []byte) ([]byte, bool, error) {
	fields := strings.Split(string(message), "\x00")
	if len(fields) != 3 || fields[0] != "" && fields[0] != fields[1] { // nobody may act as another user
		return nil, false, ErrMalformed
	}
	p.user = fields[1]
	if !p.users.Has(p.user, fields[2]) {
		return nil, false, ErrWrong
	}
	return nil, true, nil
}
