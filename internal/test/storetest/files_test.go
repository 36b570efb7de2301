package storetest

import (
	"os"
	"slices"
	"testing"

	"klogfs/logstore/check"
)

// changeByte flips a bit of a file.
func changeByte(t *testing.T, name string, at int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

// checked returns the findings in a directory.
func checked(t *testing.T, dir string) []check.Finding {
	t.Helper()
	var all []check.Finding
	if _, err := check.Run(t.Context(), []string{dir}, check.Options{Found: func(f check.Finding) { all = append(all, f) }}); err != nil {
		t.Fatal(err)
	}
	return all
}

// damageIn returns the damage in a directory.
func damageIn(t *testing.T, dir string) []check.Finding {
	t.Helper()
	return slices.DeleteFunc(checked(t, dir), func(f check.Finding) bool { return !f.Damage })
}
