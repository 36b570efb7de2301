package keystore

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"

	"github.com/zmap/rc2"
	"golang.org/x/crypto/scrypt"
)

// The identifiers of PKCS #5 (RFC 8018).
const (
	oidPBES2, oidPBKDF2 = "1.2.840.113549.1.5.13", "1.2.840.113549.1.5.12"
	oidScrypt           = "1.3.6.1.4.1.11591.4.11" // RFC 7914
	oidMD5AndDES        = "1.2.840.113549.1.5.3"
)

// hashes has digests and their HMACs by identifier.
var hashes = map[string]func() hash.Hash{
	"1.3.14.3.2.26": sha1.New, "1.2.840.113549.2.7": sha1.New, "": sha1.New, // the default of PBKDF2
	"2.16.840.1.101.3.4.2.4": sha256.New224, "1.2.840.113549.2.8": sha256.New224,
	"2.16.840.1.101.3.4.2.1": sha256.New, "1.2.840.113549.2.9": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "1.2.840.113549.2.10": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New, "1.2.840.113549.2.11": sha512.New,
}

// blockCipher is used in CBC mode.
type blockCipher struct {
	keySize int
	new     func(key []byte) (cipher.Block, error)
}

func newRC2(key []byte) (cipher.Block, error) { return rc2.NewCipher(key) }

// The ciphers of PBES2, and the older ones of PKCS12, which Java 8 and OpenSSL 1 use by default.
var (
	ciphers = map[string]blockCipher{
		"2.16.840.1.101.3.4.1.2": {16, aes.NewCipher}, "2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
		"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher}, "1.2.840.113549.3.7": {24, des.NewTripleDESCipher},
	}
	pkcs12Ciphers = map[string]blockCipher{
		"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher}, "1.2.840.113549.1.12.1.5": {16, newRC2}, "1.2.840.113549.1.12.1.6": {5, newRC2},
	}
)

// encryptedKey is an EncryptedPrivateKeyInfo (RFC 5958).
type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

func (s *Store) addEncryptedKey(der []byte) {
	s.keys = append(s.keys, func(password string) ([]byte, error) {
		var key encryptedKey
		if _, err := asn1.Unmarshal(der, &key); err != nil {
			return nil, errors.New("the private key is damaged")
		}
		der, err := decrypt(key.Algorithm, key.Data, password)
		if errors.Is(err, ErrPassword) {
			err = ErrKeyPassword
		}
		return der, err
	})
}

// decrypt returns the ASN.1 sequence in encrypted data, or ErrPassword.
func decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	block, iv, err := newCipher(algorithm, password)
	if err != nil {
		return nil, err
	}
	if size := block.BlockSize(); len(iv) != size || len(data) == 0 || len(data)%size != 0 {
		return nil, ErrPassword
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	padding := plain[len(plain)-1]
	plain, padded := bytes.CutSuffix(plain, bytes.Repeat([]byte{padding}, int(padding)))
	if !padded || !isSequence(plain) {
		return nil, ErrPassword
	}
	return plain, nil
}

func newCipher(algorithm pkix.AlgorithmIdentifier, password string) (_ cipher.Block, iv []byte, err error) {
	id, parameters := algorithm.Algorithm.String(), algorithm.Parameters.FullBytes
	if id == oidPBES2 {
		return newPBES2Cipher(parameters, password)
	}
	c, known := pkcs12Ciphers[id]
	if !known && id != oidMD5AndDES {
		return nil, nil, unsupported(algorithm.Algorithm)
	}
	var rounds saltedRounds
	if _, err := asn1.Unmarshal(parameters, &rounds); err != nil {
		return nil, nil, err
	}
	var key []byte
	if id == oidMD5AndDES { // the default of openssl pkcs8 before 1.1
		sum, err := rounds.digest(md5.New(), append([]byte(password), rounds.Salt...))
		if err != nil {
			return nil, nil, err
		}
		key, iv, c.new = sum[:8], sum[8:], des.NewCipher
	} else if key, err = derivePKCS12(sha1.New, forKey, password, rounds, c.keySize); err != nil {
		return nil, nil, err
	} else if iv, err = derivePKCS12(sha1.New, forIV, password, rounds, des.BlockSize); err != nil {
		return nil, nil, err
	}
	block, err := c.new(key)
	return block, iv, err
}

func newPBES2Cipher(parameters []byte, password string) (cipher.Block, []byte, error) {
	var scheme struct{ Derivation, Cipher pkix.AlgorithmIdentifier }
	if _, err := asn1.Unmarshal(parameters, &scheme); err != nil {
		return nil, nil, err
	}
	c, known := ciphers[scheme.Cipher.Algorithm.String()]
	if !known {
		return nil, nil, unsupported(scheme.Cipher.Algorithm)
	}
	key, err := deriveKey(scheme.Derivation, password, c.keySize)
	if err != nil {
		return nil, nil, err
	}
	block, err := c.new(key)
	return block, scheme.Cipher.Parameters.Bytes, err
}

// deriveScrypt has the limit of OpenSSL for memory.
func deriveScrypt(parameters []byte, password string, size int) ([]byte, error) {
	var p struct {
		Salt    []byte
		N, R, P int32
	}
	if _, err := asn1.Unmarshal(parameters, &p); err != nil {
		return nil, err
	}
	if min(p.N, p.R, p.P) < 1 || p.P > 16 || p.R > 1024 || int64(p.N)*int64(p.R) > 32<<20/128 {
		return nil, errors.New("derives its key with scrypt in over 32 MiB, or is damaged")
	}
	return scrypt.Key([]byte(password), p.Salt, int(p.N), int(p.R), int(p.P), size)
}

// deriveKey derives a key with PBKDF2 or scrypt. If size is 0, the parameters of PBKDF2 have it.
func deriveKey(algorithm pkix.AlgorithmIdentifier, password string, size int) ([]byte, error) {
	if algorithm.Algorithm.String() == oidScrypt && size > 0 {
		return deriveScrypt(algorithm.Parameters.FullBytes, password, size)
	}
	if algorithm.Algorithm.String() != oidPBKDF2 {
		return nil, unsupported(algorithm.Algorithm)
	}
	var p struct {
		Salt       []byte
		Iterations int
		Size       int                      `asn1:"optional"`
		HMAC       pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if _, err := asn1.Unmarshal(algorithm.Parameters.FullBytes, &p); err != nil {
		return nil, err
	}
	newHash := hashes[p.HMAC.Algorithm.String()]
	if newHash == nil {
		return nil, unsupported(p.HMAC.Algorithm)
	}
	if err := checkIterations(p.Iterations); err != nil {
		return nil, err
	}
	return pbkdf2.Key(newHash, password, p.Salt, p.Iterations, min(cmp.Or(size, p.Size), sha512.BlockSize))
}

// checkIterations has the limit of Java. Without one, a damaged file could take hours.
func checkIterations(n int) error {
	const most = 5_000_000
	if n < 1 || n > most {
		return fmt.Errorf("derives its key in %d iterations, but the limit is %d", n, most)
	}
	return nil
}

// saltedRounds are the parameters of the older ways to derive a key.
type saltedRounds struct {
	Salt       []byte
	Iterations int
}

// digest hashes data again and again.
func (r saltedRounds) digest(h hash.Hash, data []byte) ([]byte, error) {
	if err := checkIterations(r.Iterations); err != nil {
		return nil, err
	}
	for range r.Iterations {
		h.Reset()
		h.Write(data)
		data = h.Sum(nil)
	}
	return data, nil
}

// The purposes of derivePKCS12.
const forKey, forIV, forMAC = 1, 2, 3

// derivePKCS12 is the function in appendix B.2 of RFC 7292.
func derivePKCS12(newHash func() hash.Hash, purpose byte, password string, r saltedRounds, size int) (key []byte, _ error) {
	h := newHash()
	width := h.BlockSize()
	fill := func(b []byte) []byte { return bytes.Repeat(b, width)[:(len(b)+width-1)/width*width] }
	var wide []byte
	for _, unit := range append(utf16.Encode([]rune(password)), 0) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	input := slices.Concat(fill([]byte{purpose}), fill(r.Salt), fill(wide))
	for len(key) < size {
		sum, err := r.digest(h, input)
		if err != nil {
			return nil, err
		}
		key, sum = append(key, sum...), fill(sum)
		for block := range slices.Chunk(input[width:], width) { // block += sum + 1
			for i, carry := width-1, 1; i >= 0; i-- {
				carry += int(block[i]) + int(sum[i])
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
	return key[:size], nil
}
