package format

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// The keys of a backup.
const (
	// MarkerKey is an object that says what the prefix is. Writers try their conditional writes on it.
	MarkerKey = "klogfs-backup.txt"
	// BegunKey is an empty object that follows the first state. It tells deleted states from a first run that was killed.
	BegunKey = "klogfs-backup-begun"
	// StatePrefix begins the keys of states, and DataPrefix those of the objects with blocks.
	StatePrefix = "states/"
	DataPrefix  = "data/"
)

// Marker is the content of MarkerKey.
const Marker = "This is a backup of a Kafka cluster, written by klogfs. Don't add, change or delete objects here.\n"

const (
	digits = 12
	// LastNumber is the highest number of a state.
	LastNumber = 999_999_999_999
)

// StateKey returns the key of a state. The keys count down, so that a listing begins with the newest state.
func StateKey(number int64) string {
	return fmt.Sprintf("%s%0*d", StatePrefix, digits, LastNumber-number)
}

// ParseStateKey returns the number of the state with a key.
func ParseStateKey(key string) (number int64, ok bool) {
	text, ok := strings.CutPrefix(key, StatePrefix)
	left, isNumber := parseDigits(text)
	return LastNumber - left, ok && isNumber && left < LastNumber
}

const randomBytes = 8

// NewDataKey returns a key that was never used. number is that of the next state.
func NewDataKey(number int64) string { return DataKeyStart(number) + NewID() }

// DataKeyStart returns how the keys of the objects with a number begin.
func DataKeyStart(number int64) string { return fmt.Sprintf("%s%0*d-", DataPrefix, digits, number) }

// ParseDataKey returns the number in the key of an object with blocks.
func ParseDataKey(key string) (number int64, ok bool) {
	rest, ok := strings.CutPrefix(key, DataPrefix)
	text, id, _ := strings.Cut(rest, "-")
	number, isNumber := parseDigits(text)
	isID := len(id) == 2*randomBytes && strings.Trim(id, "0123456789abcdef") == ""
	return number, ok && isNumber && isID
}

// NewID returns random hexadecimal digits.
func NewID() string {
	var id [randomBytes]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

func parseDigits(text string) (int64, bool) {
	n, err := strconv.ParseUint(text, 10, 63)
	return int64(n), err == nil && len(text) == digits
}
