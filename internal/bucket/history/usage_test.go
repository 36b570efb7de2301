package history_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
)

func TestUsage(t *testing.T) {
	withBackup(t, "kinds", func(t *testing.T, b *backup) {
		own := b.upload("first", "second", "cut off")
		shared := b.upload("aaabbb")[0]
		half := b.upload("dead", "cccddd")[1]
		table := b.table(whole(own[0]), whole(own[1]), whole(own[2]))
		table.Size -= own[2].Plain
		linked := &format.File{Inode: 3, Pieces: []format.Piece{table, {Block: shared, Size: 3}, {Block: half, Size: 3}}}
		b.files = format.Listing{"t-0/a": linked, "t-0/link": linked}
		state := b.commit(0, func(s *format.State) {
			s.Files = format.Listing{"root": {Inode: 4, Pieces: []format.Piece{{Block: shared, Skip: 3, Size: 3}}}}
		})
		layer := state.Shards[0].Layers[0]
		want := history.Usage{
			own[0].Object:      {Bytes: own[2].Position, End: own[2].Position, Files: true},
			shared.Object:      {Bytes: shared.Length, End: shared.Length, Files: true},
			half.Object:        {Bytes: half.Length, End: half.Position + half.Length, Files: true, Partly: true},
			table.Block.Object: {Bytes: table.Block.Length, End: table.Block.Length, Files: true},
			layer.Object:       {Bytes: layer.Length, End: layer.Length},
		}
		got, err := history.UsageOf(t.Context(), b.reader(), state)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Error(diff, err)
		}
	})
}

// Tables that are neighbors in an object share a request.
func TestUsageRequests(t *testing.T) {
	withBackup(t, "tables", func(t *testing.T, b *backup) {
		const files = 500
		var texts []string
		for range files {
			piece := whole(format.Block{Object: format.NewDataKey(1), Length: 1, Plain: 1})
			texts = append(texts, string(format.AppendPieces(nil, []format.Piece{piece})))
		}
		for i, block := range b.upload(texts...) {
			b.files[fmt.Sprint("t-0/", i)] = &format.File{Inode: uint64(i), Pieces: []format.Piece{{Block: block, Size: 1, Table: true}}}
		}
		state := b.commit(0)
		b.ResetCounts()
		usage, err := history.UsageOf(t.Context(), b.reader(), state)
		if len(usage) != files+2 || err != nil || b.Counts().Requests > 5 {
			t.Errorf("got %d objects, %v after %+v", len(usage), err, b.Counts())
		}
	})
}

func TestRenewLocks(t *testing.T) {
	withBackup(t, "originals", func(t *testing.T, b *backup) {
		b.KeepVersions(true)
		hidden := b.write("hidden")
		missing := format.Block{Object: format.NewDataKey(1), Length: 1, Plain: 1}
		b.files["t-0/missing"] = &format.File{Inode: 1000, Pieces: []format.Piece{whole(missing)}}
		b.live(2)
		b.Overwrite(hidden, []byte("garbage"))
		state := b.all[1]
		usage, err := history.UsageOf(t.Context(), b.reader(), state)
		must(t, err)
		until := time.Now().Add(3 * week)
		wantError(t, history.RenewLocks(t.Context(), b, b.reader(), state, until), format.ErrDamaged, "1 of its objects")
		for _, key := range b.Keys() {
			if needed := usage[key] != nil || key == format.StateKey(2); b.LockedUntil(key).Equal(until) != needed {
				t.Errorf("%s is locked until %v, and needed: %v", key, b.LockedUntil(key), needed)
			}
		}
	})
}

func TestNewerObjects(t *testing.T) {
	withBackup(t, "without versions", func(t *testing.T, b *backup) {
		b.live(6)
		if warning, err := history.NewerObjects(t.Context(), b, b.all[1]); warning != "" || err != nil {
			t.Errorf("states that were committed since give %q, %v", warning, err)
		}
		b.Remove(format.StateKey(6), format.StateKey(5), format.StateKey(4), format.StateKey(3))
		if warning, err := history.NewerObjects(t.Context(), b, b.all[1]); !strings.Contains(warning, "newer than") {
			t.Errorf("got %q, %v", warning, err)
		}
		if problems := b.verify(b.all[1]); len(problems) > 0 {
			t.Errorf("got %v", problems)
		}
	})
}

func TestVerify(t *testing.T) {
	for name, c := range map[string]struct {
		versions bool
		change   func(b *backup, key string)
		lost     bool
		want     []string
	}{
		"intact":        {true, func(b *backup, _ string) { b.sweep() }, false, nil},
		"missing":       {false, func(b *backup, key string) { b.Remove(key) }, true, []string{"KEY is missing"}},
		"short":         {false, func(b *backup, key string) { b.Overwrite(key, []byte("x")) }, true, []string{"KEY has 1 bytes"}},
		"hidden":        {true, func(b *backup, key string) { b.Remove(key) }, false, []string{"KEY was deleted or overwritten"}},
		"overwritten":   {true, func(b *backup, key string) { b.Overwrite(key, nil) }, false, []string{"KEY was deleted or overwritten"}},
		"gap":           {false, func(b *backup, _ string) { b.Remove(format.StateKey(9), format.StateKey(10)) }, false, []string{"states 9 to 10"}},
		"newest hidden": {true, func(b *backup, _ string) { b.Remove(format.StateKey(days)) }, false, []string{"states 12 to 12"}},
		"table and more": {false, func(b *backup, key string) {
			b.Remove(key, b.files["t-0/changes"].Pieces[0].Block.Object)
		}, true, []string{"can't be read", "KEY is missing", "is missing"}},
	} {
		withBackup(t, name, func(t *testing.T, b *backup) {
			if c.versions {
				b.KeepVersions(false)
			}
			key := b.write("stays")
			b.commit(day)
			b.live(days - 1)
			c.change(b, key)
			problems := b.verify(b.all[days-1])
			if len(problems) != len(c.want) {
				t.Fatalf("got %q, want %q", problems, c.want)
			}
			for i, p := range problems {
				if p.Lost != c.lost || !strings.Contains(p.Text, strings.ReplaceAll(c.want[i], "KEY", key)) {
					t.Errorf("got %+v, want %q", p, c.want[i])
				}
			}
		})
	}
}
