package blocks_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

var damages = map[string]func(b *backup, key string){
	"missing":   func(b *backup, key string) { b.Remove(key) },
	"empty":     func(b *backup, key string) { b.Overwrite(key, nil) },
	"truncated": func(b *backup, key string) { b.Overwrite(key, b.Content(key)[:5]) },
	"changed": func(b *backup, key string) {
		object := b.Content(key)
		object[len(object)-1] ^= 1
		b.Overwrite(key, object)
	},
}

func looksHarmless(err error) bool {
	return err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func TestDamageIsNeverData(t *testing.T) {
	for name, damage := range damages {
		for _, isTable := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/table=", isTable), func(t *testing.T) {
				b := newBackup(t)
				bad := b.object([]byte("defgh"))[0]
				if isTable {
					bad = b.table([]format.Piece{bad})
				}
				f := b.file(b.object([]byte("abc"))[0], bad, b.object([]byte("ij"))[0])
				damage(b, bad.Block.Object)
				r := b.reader(blocks.Options{})
				got := make([]byte, 10)
				n, err := r.ReadAt(t.Context(), f, got, 1)
				if string(got[:n]) != "bc" || looksHarmless(err) || !errors.Is(err, format.ErrDamaged) || !strings.Contains(err.Error(), bad.Block.Object) {
					t.Fatalf("got %q, %v", got[:n], err)
				}
				if errors.Is(err, blocks.ErrMissing) != (name == "missing") {
					t.Errorf("got %v", err)
				}
				var extent interface{ DamagedBytes() int64 }
				if _, err = r.ReadAt(t.Context(), f, got, 4); !errors.As(err, &extent) || extent.DamagedBytes() != 4 {
					t.Errorf("%v doesn't say that 4 bytes are lost", err)
				}
				if _, err := r.ReadAt(t.Context(), f, got[:2], 8); err != nil || string(got[:2]) != "ij" {
					t.Errorf("after the damage: got %q, %v", got[:2], err)
				}
			})
		}
	}
}

func TestOriginalVersionIsRead(t *testing.T) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			b := newBackup(t)
			b.KeepVersions(true)
			first := b.object([]byte("abc"), []byte("def"))
			second := b.object([]byte("ghi"))
			damage(b, first[0].Block.Object)
			damage(b, second[0].Block.Object)
			var log bytes.Buffer
			r := b.reader(blocks.Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
			b.readAll(r, b.file(first[1], first[0], second[0]), 3, []byte("defabcghi"))
			if lines := strings.Count(log.String(), "\n"); lines != 1 || b.Counts().ByKind[s3test.Versions] != 2 {
				t.Errorf("got %+v, and the log %s", b.Counts(), &log)
			}
		})
	}
}

// The reads that wait in a queue fail with the first ones, and don't each wait for the time limit.
func TestOutage(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		const timeLimit = time.Minute
		b := newBackup(t)
		var all []format.Block
		f := b.file()
		for range 500 {
			f.Pieces = append(f.Pieces, b.object([]byte("x"))...)
			all = append(all, f.Pieces[len(f.Pieces)-1].Block)
		}
		var isDown atomic.Bool
		b.Hook = func(_ context.Context, _ s3test.Request, do func() error) error {
			if !isDown.Load() {
				return do()
			}
			time.Sleep(timeLimit)
			return errors.Join(objects.ErrUnavailable, io.ErrUnexpectedEOF, io.EOF, fs.ErrNotExist)
		}
		r := b.reader(blocks.Options{})
		isDown.Store(true)
		begun := time.Now()
		r.Prefetch(all)
		n, err := r.ReadAt(t.Context(), f, make([]byte, 1), 499)
		if n != 0 || looksHarmless(err) || !errors.Is(err, objects.ErrUnavailable) || errors.Is(err, format.ErrDamaged) || time.Since(begun) > 2*timeLimit {
			t.Errorf("got %d bytes and %v after %v", n, err, time.Since(begun))
		}
		isDown.Store(false)
		time.Sleep(timeLimit)
		b.readAll(r, f, 100, bytes.Repeat([]byte("x"), 500))
	})
}
