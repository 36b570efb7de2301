package sasl

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"hash"
	"strings"
)

// iterations is the least number that Kafka's clients accept.
const iterations = 4096

// scram is a login with SCRAM. Libraries for it refuse librdkafka before 2.6.1, and so the kcat of most distributions:
// its last message repeats its own nonce before the server's.
type scram struct {
	users *Users
	hash  func() hash.Hash
	user  string
	// header is the beginning of the client's first message. exchanged has the rest, and the answer.
	header, exchanged  string
	clientNonce, nonce string
}

// User implements Login.
func (s *scram) User() string { return s.user }

// Step implements Login.
func (s *scram) Step(message []byte) ([]byte, bool, error) {
	if s.nonce == "" {
		answer, err := s.first(string(message))
		return []byte(answer), false, err
	}
	answer, err := s.final(string(message))
	return []byte(answer), err == nil, err
}

var encode, unescapeName = base64.StdEncoding.EncodeToString, strings.NewReplacer("=2C", ",", "=3D", "=").Replace

// first answers n,,n=USER,r=NONCE.
func (s *scram) first(message string) (string, error) {
	fields := strings.Split(message, ",")
	if len(fields) < 4 || fields[0] != "n" && fields[0] != "y" {
		return "", ErrMalformed
	}
	name, hasName := strings.CutPrefix(fields[2], "n=")
	nonce, hasNonce := strings.CutPrefix(fields[3], "r=")
	if !hasName || !hasNonce || fields[1] != "" && fields[1] != "a="+name {
		return "", ErrMalformed
	}
	s.user, s.clientNonce, s.nonce, s.header = unescapeName(name), nonce, nonce+rand.Text(), fields[0]+","+fields[1]+","
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, encode(s.salt()), iterations)
	s.exchanged = message[len(s.header):] + "," + answer
	return answer, nil
}

// final answers c=HEADER,r=NONCE,p=PROOF.
func (s *scram) final(message string) (string, error) {
	signed, encoded, _ := strings.Cut(message, ",p=")
	proof, err := base64.StdEncoding.DecodeString(encoded)
	fields := strings.Split(signed, ",")
	if err != nil || len(proof) != s.hash().Size() || len(fields) < 2 || fields[0] != "c="+encode([]byte(s.header)) ||
		fields[1] != "r="+s.nonce && fields[1] != "r="+s.clientNonce+s.nonce {
		return "", ErrMalformed
	}
	// Like Kafka, this doesn't normalize the password.
	salted, err := pbkdf2.Key(s.hash, s.users.password(s.user), s.salt(), iterations, len(proof))
	if err != nil {
		return "", err
	}
	signed = s.exchanged + "," + signed
	clientKey, stored := s.mac(salted, "Client Key"), s.hash()
	stored.Write(clientKey)
	subtle.XORBytes(proof, proof, s.mac(stored.Sum(nil), signed))
	if !hmac.Equal(proof, clientKey) {
		return "", ErrWrong
	}
	return "v=" + encode(s.mac(s.mac(salted, "Server Key"), signed)), nil
}

func (s *scram) salt() []byte { return s.mac([]byte(s.users.secret), s.user)[:16] }

func (s *scram) mac(key []byte, message string) []byte {
	m := hmac.New(s.hash, key)
	m.Write([]byte(message))
	return m.Sum(nil)
}
