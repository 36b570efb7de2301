package caller

import "testing"

// A library counts by its own name, and not by that of its directory.
func TestMapsDuckDB(t *testing.T) {
	for file, want := range map[string]bool{
		"/venv/_duckdb.cpython-313-x86_64-linux-gnu.so":       true,
		"/venv/duckdb/duckdb.cpython-311-x86_64-linux-gnu.so": true,
		"/usr/lib/libduckdb.so.1.4":                           true,
		"/tmp/libduckdb_java123.so (deleted)":                 true,
		"/app/node_modules/duckdb/lib/binding/duckdb.node":    true,
		"/home/duckdb/lib/libc.so.6":                          false,
		"/data/duckdb.sorted":                                 false,
	} {
		if got := mapsDuckDB("7f00-7f10 r-xp 00000000 fe:00 12   " + file + "\n"); got != want {
			t.Errorf("%s: got %v", file, got)
		}
	}
}
