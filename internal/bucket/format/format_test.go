package format

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var someBlock = Block{Object: "data/000000000007-0123456789abcdef", Position: 10, Length: 20, Hash: Hash{0xab}, Plain: 100}

const someBlockText = "data/000000000007-0123456789abcdef 10 20 ab000000000000000000000000000000 100"

func someState() *State {
	return &State{
		Backup: "00112233aabbccdd", Number: 7, Time: time.Unix(0, 1000), Floor: 8, History: time.Second, Swept: time.Unix(0, 900), NextInode: 12,
		Shards: []Shard{{Dirs: []Dir{{"orders-0", 2}, {"orders-1", 3}}, Layers: []Block{someBlock}, Changed: time.Unix(0, 800)}},
		Files:  Listing{"a b": {Inode: 4, Modified: time.Unix(0, 700), Tail: []byte("x \\\n\xff")}},
	}
}

const someStateText = `backup 00112233aabbccdd
number 7
time 1000
floor 8
history 1000000000
unfinished 0
swept 900
locked 0
next-inode 12
shard 800
member orders-0 2
member orders-1 3
layer ` + someBlockText + `
file a\x20b 4 700 0
tail x\x20\x5c\x0a\xff
`

func TestStateText(t *testing.T) {
	if diff := cmp.Diff(someStateText, string(someState().appendText(nil))); diff != "" {
		t.Error(diff)
	}
	got, err := parseState([]byte(someStateText))
	if diff := cmp.Diff(someState(), got, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

const someLayerText = `remove t-0/gone
file t-0/log 5 2 1
table ` + someBlockText + ` 0 4000
dir t-0/sub 7
`

func someListings() (old, next Listing) {
	first := Piece{Block: someBlock, Skip: 5, Size: 50}
	same := &File{Inode: 8, Modified: time.Unix(0, 1), Tail: []byte("same")}
	old = Listing{
		"t-0/log":  {Inode: 5, Modified: time.Unix(0, 1), Pieces: []Piece{first, {Block: someBlock, Size: 5}}, Tail: []byte("old")},
		"t-0/gone": {Inode: 6}, "t-0/same": same,
	}
	next = Listing{
		"t-0/log": {Inode: 5, Modified: time.Unix(0, 2), Pieces: []Piece{first, {Block: someBlock, Size: 4000, Table: true}}},
		"t-0/sub": {Inode: 7, Dir: true}, "t-0/same": new(*same),
	}
	return old, next
}

func TestLayerHasOnlyChanges(t *testing.T) {
	old, next := someListings()
	if diff := cmp.Diff(someLayerText, string(AppendLayer(nil, old, next))); diff != "" {
		t.Error(diff)
	}
	got, err := old.Apply([]byte(someLayerText))
	if diff := cmp.Diff(next, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Error(diff, err)
	}
	if unchanged, _ := someListings(); !cmp.Equal(old, unchanged) {
		t.Error("Apply has changed the old listing")
	}
}

func TestMalformedLayers(t *testing.T) {
	for name, text := range map[string]string{
		"no end":             "dir a 1",
		"empty line":         "\ndir a 1\n",
		"unknown kind":       "link a b\n",
		"more words":         "dir a 1 2\n",
		"leaves the root":    "dir a/../.. 1\n",
		"absolute":           "dir /a 1\n",
		"keeps too many":     "file a 1 1 1\n",
		"beyond its block":   "file a 1 1 0\npiece " + someBlockText + " 50 51\n",
		"empty piece":        "file a 1 1 0\npiece " + someBlockText + " 0 0\n",
		"key of another":     "file a 1 1 0\npiece ../" + someBlockText + " 0 1\n",
		"piece after a tail": "file a 1 1 0\ntail x\npiece " + someBlockText + " 0 1\n",
		"half an escape":     "file a 1 1 0\ntail x\\x4\n",
	} {
		if _, err := Listing(nil).Apply([]byte(text)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTableIsCutToItsSize(t *testing.T) {
	text := AppendPieces(nil, []Piece{{Block: someBlock, Size: 10}, {Block: someBlock, Skip: 10, Size: 10}, {Block: someBlock, Size: 1}})
	got, err := ParseTable(&Piece{Table: true, Size: 13}, text)
	if diff := cmp.Diff([]Piece{{Block: someBlock, Size: 10}, {Block: someBlock, Skip: 10, Size: 3}}, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
	if _, err := ParseTable(&Piece{Table: true, Size: 22}, text); !errors.Is(err, ErrDamaged) {
		t.Errorf("a table that is too short: %v", err)
	}
}

func newKey(t *testing.T) *age.X25519Identity {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func codecOf(t *testing.T, keyFile string, more ...string) Codec {
	t.Helper()
	c, err := NewCodec([]byte(keyFile), more)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestKeysAreToldFromDamage(t *testing.T) {
	own, spare := newKey(t), newKey(t)
	writer := codecOf(t, own.String(), spare.Recipient().String())
	sealed, err := writer.SealState(someState())
	open, openErr := Codec{}.SealState(someState())
	if err != nil || openErr != nil {
		t.Fatal(err, openErr)
	}
	changed := bytes.Clone(sealed)
	changed[100] ^= 1
	for name, c := range map[string]struct {
		codec  Codec
		number int64
		object []byte
		want   error
	}{
		"own key":        {writer, 7, sealed, nil},
		"second key":     {codecOf(t, spare.String()), 7, sealed, nil},
		"saved file":     {codecOf(t, "# a comment\r\n\r\n "+own.String()+" \r\n"), 7, sealed, nil},
		"no encryption":  {Codec{}, 7, open, nil},
		"wrong key":      {codecOf(t, newKey(t).String()), 7, sealed, ErrWrongKey},
		"no key":         {Codec{}, 7, sealed, ErrNoKey},
		"key for plain":  {writer, 7, open, ErrNotEncrypted},
		"changed header": {writer, 7, changed, ErrDamaged},
		"cut":            {Codec{}, 7, open[:len(open)-1], ErrDamaged},
		"empty":          {Codec{}, 7, nil, ErrDamaged},
		"other number":   {writer, 8, sealed, ErrDamaged},
		"later format":   {writer, 7, []byte("klogfs-state 2 anything\n"), ErrVersion},
	} {
		if _, err := c.codec.OpenState(c.number, c.object); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestErrorsShowNoKey(t *testing.T) {
	secret := newKey(t).String()
	_, cut := NewCodec([]byte(secret[:len(secret)-1]), nil)
	_, misplaced := NewCodec([]byte(secret), []string{secret})
	for _, err := range []error{cut, misplaced} {
		if err == nil || strings.Contains(err.Error(), secret[20:30]) {
			t.Errorf("error %v", err)
		}
	}
}

func TestKeysOfStatesCountDown(t *testing.T) {
	if number, ok := ParseStateKey(StateKey(9)); number != 9 || !ok || StateKey(10) >= StateKey(9) {
		t.Errorf("%s is state %d, %v", StateKey(9), number, ok)
	}
	for _, key := range []string{"states/", "states/999999999999", "states/99999999999", "states/+99999999998", "999999999998"} {
		if _, ok := ParseStateKey(key); ok {
			t.Errorf("%s is a state", key)
		}
	}
}

func FuzzBucketText(f *testing.F) {
	f.Add([]byte(someStateText))
	f.Add([]byte(someLayerText))
	f.Add([]byte("piece " + someBlockText + " 0 9\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if s, err := parseState(text); err == nil {
			again, err := parseState(s.appendText(nil))
			if diff := cmp.Diff(s, again, cmpopts.EquateEmpty()); diff != "" || err != nil {
				t.Error(diff, err)
			}
		}
		old, _ := someListings()
		if next, err := old.Apply(text); err == nil {
			again, err := old.Apply(AppendLayer(nil, old, next))
			if diff := cmp.Diff(next, again, cmpopts.EquateEmpty()); diff != "" || err != nil {
				t.Error(diff, err)
			}
		}
		if pieces, err := ParseTable(&Piece{Size: 5}, text); err == nil && (&File{Pieces: pieces}).Size() != 5 {
			t.Errorf("a table of 5 bytes has %v", pieces)
		}
	})
}
