package restore

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"maps"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
)

// hashes has the hash function of each SCRAM mechanism, by its number.
var hashes = map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New}

// setPasswords sets the credentials of the users that have a password in the options. Brokers never send credentials, so
// a mirror has none. Its other users get a password that nobody knows.
func (r *restore) setPasswords() error {
	unused, locked := maps.Clone(r.Passwords), []string{}
	var newer []string
	for user, record := range r.cluster.SCRAMUsers {
		password, given := r.Passwords[user.Name]
		delete(unused, user.Name)
		if !given && record.StoredKey != nil {
			continue
		}
		if hashes[user.Mechanism] == nil {
			if newer = append(newer, user.Name); record.StoredKey == nil {
				record.Salt, record.StoredKey, record.ServerKey = []byte(rand.Text()), []byte(rand.Text()), []byte(rand.Text())
			}
			continue
		}
		if !given {
			password, locked = rand.Text(), append(locked, user.Name)
		}
		if err := setPassword(record, password); err != nil {
			return fmt.Errorf("set the password of %s: %w", user.Name, err)
		}
	}
	if len(unused) > 0 {
		return fmt.Errorf("there is a password for %s, but the backup has no such SCRAM user", usertext.Summary(slices.Collect(maps.Keys(unused))))
	}
	warnOf(r.Warn, locked, "a mirror has no passwords, so these SCRAM users can't log in: %s; "+
		"restore with --scram-passwords, or set them later with kafka-configs.sh")
	warnOf(r.Warn, newer, "klogfs doesn't know a SCRAM mechanism of these users: %s; start a release of Kafka that knows it, "+
		"or other users may be unable to log in, and set their passwords with kafka-configs.sh")
	return nil
}

// setPassword derives the keys of a record from a password (RFC 5802, section 3).
func setPassword(r *coordinator.SCRAMRecord, password string) error {
	newHash := hashes[r.Mechanism]
	r.Salt = []byte(rand.Text())
	salted, err := pbkdf2.Key(newHash, password, r.Salt, int(r.Iterations), newHash().Size())
	sum := func(h hash.Hash, b []byte) []byte {
		h.Write(b)
		return h.Sum(nil)
	}
	r.StoredKey = sum(newHash(), sum(hmac.New(newHash, salted), []byte("Client Key")))
	r.ServerKey = sum(hmac.New(newHash, salted), []byte("Server Key"))
	return err
}
