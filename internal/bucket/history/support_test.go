package history_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

func TestMain(m *testing.M) { s3test.Main(m) }

// backup writes states as a mirror would. Its tests run with a fake clock.
type backup struct {
	*s3test.Memory
	t     *testing.T
	codec format.Codec
	// files is the listing of the only shard.
	files format.Listing
	// all has the states, from number 1 on.
	all []*format.State
}

func withBackup(t *testing.T, name string, test func(*testing.T, *backup)) {
	t.Run(name, func(t *testing.T) {
		fixture.Synctest(t, func(t *testing.T) { test(t, &backup{Memory: s3test.NewMemory(), t: t, files: format.Listing{}}) })
	})
}

func (b *backup) next() int64 { return int64(len(b.all) + 1) }

// upload stores an object with a block for each content.
func (b *backup) upload(contents ...string) (all []format.Block) {
	key := format.NewDataKey(b.next())
	var object []byte
	for _, content := range contents {
		stored, err := b.codec.Seal(nil, []byte(content))
		must(b.t, err)
		block := format.Block{Object: key, Position: int64(len(object)), Length: int64(len(stored)), Hash: format.HashOf(stored)}
		block.Plain = int64(len(content))
		all = append(all, block)
		object = append(object, stored...)
	}
	must(b.t, b.Create(b.t.Context(), key, object, time.Now().Add(2*week)))
	return all
}

func whole(b format.Block) format.Piece { return format.Piece{Block: b, Size: b.Plain} }

// table stores a table with some pieces.
func (b *backup) table(pieces ...format.Piece) format.Piece {
	block := b.upload(string(format.AppendPieces(nil, pieces)))[0]
	return format.Piece{Block: block, Size: (&format.File{Pieces: pieces}).Size(), Table: true}
}

// write replaces a file by one with a table, and returns the key of the object with its content.
func (b *backup) write(name string) string {
	block := b.upload(fmt.Sprint(name, b.next()))[0]
	b.files["t-0/"+name] = &format.File{Inode: uint64(b.next())<<8 + uint64(name[0]), Pieces: []format.Piece{b.table(whole(block))}}
	return block.Object
}

// commit stores a state, and lets a time pass.
func (b *backup) commit(pause time.Duration, changes ...func(*format.State)) *format.State {
	state := &format.State{Backup: "id", Number: b.next(), Time: time.Now(), Floor: b.next() + 1, History: week, Recipients: b.codec.Recipients()}
	state.Shards = []format.Shard{{Dirs: []format.Dir{{Name: "t-0", Inode: 2}}, Layers: b.upload(string(format.AppendLayer(nil, nil, b.files)))}}
	for _, change := range changes {
		change(state)
	}
	must(b.t, b.Create(b.t.Context(), format.StateKey(b.next()), b.seal(state), time.Now().Add(2*week)))
	b.all = append(b.all, state)
	time.Sleep(pause)
	return state
}

// live commits a state each day. One file stays, and one is replaced each time.
func (b *backup) live(days int) {
	if len(b.all) == 0 {
		b.write("stays")
	}
	for range days {
		b.write("changes")
		b.commit(day)
	}
}

// noon returns a time when a state was the newest.
func (b *backup) noon(number int) time.Time { return b.all[number-1].Time.Add(day / 2) }

func (b *backup) seal(state *format.State) []byte {
	object, err := b.codec.SealState(state)
	must(b.t, err)
	return object
}

// forge stores an empty state that claims to be as old as the backup.
func (b *backup) forge(number int64) {
	state := &format.State{Backup: "id", Number: number, Time: b.all[0].Time, Floor: number + 1, History: week}
	b.Overwrite(format.StateKey(number), b.seal(state))
}

func (b *backup) reader() *blocks.Reader {
	r := blocks.NewReader(b, b.codec, blocks.Options{})
	b.t.Cleanup(func() { r.Close() })
	return r
}

func (b *backup) sweep() (history.Swept, error) {
	return history.Sweep(b.t.Context(), b, b.codec, b.reader(), week)
}

func (b *backup) verify(state *format.State) []history.Problem {
	problems, err := history.Verify(b.t.Context(), b, b.reader(), state)
	must(b.t, err)
	return problems
}

// wantReadable reads all files of the states from a number on.
func (b *backup) wantReadable(from int64) {
	b.t.Helper()
	r := b.reader()
	for number := from; number < b.next(); number++ {
		state, err := history.Read(b.t.Context(), b, b.codec, number)
		must(b.t, err)
		listing, err := r.Listing(b.t.Context(), state.Shards[0].Layers)
		must(b.t, err)
		for path, f := range listing {
			content := make([]byte, f.Size())
			if _, err := r.ReadAt(b.t.Context(), f, content, 0); err != nil || !bytes.HasPrefix(content, []byte(path[len("t-0/"):])) {
				b.t.Fatalf("%s of state %d: got %q, %v", path, number, content, err)
			}
		}
	}
}

func newKey(t *testing.T) *age.HybridIdentity {
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	return key
}

func newCodec(t *testing.T, key *age.HybridIdentity, more ...string) format.Codec {
	codec, err := format.NewCodec([]byte(key.String()), more)
	must(t, err)
	return codec
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks an error's text, and its kind unless that is nil.
func wantError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
}
