package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// download copies the objects of the backup into a directory.
func (s *backupSite) download(dir string) {
	for _, key := range s.Bucket.Keys() {
		path := filepath.Join(s.dir, dir, strings.TrimPrefix(key, "prod/"))
		fixture.MkdirAll(s.t, filepath.Dir(path))
		fixture.WriteFile(s.t, path, s.Bucket.Content(key))
	}
}

func TestCopyOfBucketInDirectory(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "cmp", "sha256sum")
	s := newBackupSite(t)
	s.must(`for topic in orders gone; do klogfs topic create $OLD --topic $topic; seq 100 | klogfs produce $OLD $topic; done
		mirror --once $OLD $B
		date -u +%FT%T.%3NZ > earlier
		seq 101 200 | klogfs produce $OLD orders
		klogfs topic delete $OLD --topic gone
		mirror --once $OLD $B`)
	s.download("my copy")
	s.preamble += `C='my copy'; sums() { find "$C" -type f -exec sha256sum {} + | sort; }` + "\n"
	s.must(`sums > before`)
	s.ResetCounts()
	s.serve("COPY", `"$C"`)
	s.serve("NEW", "--create new")
	t.Cleanup(func() { s.must("test ! -e m/README || klogfs umount --force m") })

	out := s.must(`klogfs check --max-age 1h "$C"
		klogfs check --json "$C/"
		klogfs restore --json "$C" restored
		ln -s "$C" link
		klogfs restore "$C" $NEW
		klogfs restore --catch-up link $NEW
		mkdir m
		klogfs mount --daemon --log-file log "$C" m
		for source in "$C" link restored m $NEW $COPY; do klogfs cat "$source" orders | cmp - <(seq 200); done
		klogfs cat --as-of $(cat earlier) "$C" orders | cmp - <(seq 100)
		klogfs cat $(klogfs history "$C" | sed -n 's/^gone: .* go back with //p') "$C" gone | cmp - <(seq 100)
		klogfs topic describe --log-dirs "$C" --json
		klogfs groups --list "$C"
		cat m/status.json log
		klogfs umount m
		aside=$(klogfs check --max-age 1h "$C" 2>&1 | grep -o 'gone-0[^ ]*-stray' | sort -u)
		klogfs cat "$C/$aside" gone | cmp - <(seq 100)`, "the backup is good")
	if strings.Contains(out, "s3:") || s.Counts().Requests > 0 {
		t.Errorf("the copy is taken for a bucket, which got %+v:\n%s", s.Counts(), out)
	}

	s.exits(1, `klogfs restore "$C" "$C/restored"`, "overlap")
	s.must(`! klogfs mount --daemon "$C" "$C/data"`, "choose another mount point|not empty")
	s.must(`! mirror --once $OLD "$C"`, "a copy of a bucket's objects")
	s.must(`! mirror "$C" $B-2`, "a copy of a bucket's objects")
	s.exits(2, `klogfs produce "$C" orders <<< x`, "klogfs restore makes a directory")
	s.must(`sums | cmp - before`)

	s.must(`rm "$C"/klogfs-backup*; klogfs check "$C"`)
	largest, _ := s.dataObjects()
	s.exits(3, `rm "$C"/`+strings.TrimPrefix(largest, "prod/")+`; klogfs check --quick "$C"`, "is missing")
}

func TestObjectsNewerThanStates(t *testing.T) {
	t.Parallel()
	withoutLaterStates := func(s *backupSite, runs string) {
		s.must(`klogfs topic create $OLD --topic orders; seq 100 | klogfs produce $OLD orders; mirror --once $OLD $B`)
		copied := s.Bucket.Keys()
		out := s.must(`for i in ` + runs + `; do klogfs produce $OLD orders <<< $i; mirror --once $OLD $B; done
			klogfs check $B; klogfs restore $B whole`)
		if strings.Contains(out, "newer than") {
			s.t.Errorf("an intact backup gets a warning:\n%s", out)
		}
		for _, key := range s.Bucket.Keys() {
			if strings.Contains(key, "/states/") && !slices.Contains(copied, key) {
				s.Bucket.Remove(key)
			}
		}
	}
	t.Run("a copy", func(t *testing.T) {
		s := newBackupSite(t)
		withoutLaterStates(s, "1 2 3")
		s.download("copy")
		const warning = "newer than its newest state.* a copy .* deleted"
		s.must(`klogfs check --quick --quiet $B`, warning)
		s.must(`klogfs check copy`, warning)
		s.must(`klogfs restore $B restored; klogfs cat restored orders | cmp - <(seq 100)`, warning)
		s.must(`mirror --once --quiet $OLD $B`, warning)
		s.must(`klogfs check $B; klogfs cat $B orders | cmp - <(seq 100; seq 3)`)
	})
	t.Run("versions show a deletion", func(t *testing.T) {
		s := newBackupSite(t)
		s.Bucket.KeepVersions(false)
		withoutLaterStates(s, "1 2 3")
		s.exits(3, `klogfs check --quick $B`, "damage: .* were deleted")
		s.must(`! mirror --once $OLD $B`, "was deleted")
		s.exits(3, `klogfs restore $B refused`, "were deleted", "nothing was restored")
		s.exits(3, `klogfs restore --on-corrupt skip $B earlier`, "taking the last state")
		s.must(`klogfs restore --as-of $(klogfs history $B | tail -n 1 | cut -d ' ' -f 3) $B newest
			klogfs cat earlier orders | cmp - <(seq 100)
			klogfs cat newest orders | cmp - <(seq 100; seq 3)`)
	})
	t.Run("only the last run's states", func(t *testing.T) {
		s := newBackupSite(t)
		withoutLaterStates(s, "1")
		s.must(`klogfs restore $B restored`, "newer than its newest state")
	})
}
