package caller

import (
	"os"
	"path"
	"strings"

	"klogfs/internal/base/lazy"
)

// DuckDB reads a file to its end to find its format, and opens it again for the rows. It may also return only some of
// them, or fail. Its requests are those of a worker that polls, so only /proc can tell the two apart.

var (
	// duckDBName matches the names of DuckDB's own program, also with a version.
	duckDBName = lazy.Regexp(`^duckdb([-_.]?v?[0-9][0-9.]*)?$`)
	// duckDBLibrary matches the name of a library with DuckDB, such as _duckdb.cpython-313-x86_64-linux-gnu.so or libduckdb.so.1.
	duckDBLibrary = lazy.Regexp(`^(_|lib)?duckdb.*\.(so|node)\b`)
)

// DuckDB tells whether a process has DuckDB.
type DuckDB int

const (
	// NoDuckDB is also the result if klogfs may not look at the process.
	NoDuckDB DuckDB = iota
	// IsDuckDB means that the process runs DuckDB's own program.
	IsDuckDB
	// HasDuckDB means that the process has loaded the library. Its other code may read files, too: see ReadsLikeDuckDB.
	HasDuckDB
)

// DuckDB returns whether the process of a thread has DuckDB.
func (id ID) DuckDB() DuckDB {
	p := id.Program()
	if p.Use != Unknown {
		return NoDuckDB
	}
	exe, _ := os.Readlink(id.path("exe")) // without it, the command line decides
	if duckDBName().MatchString(p.Name) || duckDBName().MatchString(path.Base(exe)) {
		return IsDuckDB
	}
	if mapsDuckDB(id.read("maps")) {
		return HasDuckDB
	}
	return NoDuckDB
}

// mapsDuckDB reports whether the text of /proc/<id>/maps has DuckDB's library.
func mapsDuckDB(maps string) bool {
	for line := range strings.Lines(maps) {
		if strings.Contains(line, "duckdb") && duckDBLibrary().MatchString(path.Base(line)) {
			return true
		}
	}
	return false
}

// ReadsLikeDuckDB reports whether DuckDB may have made the read in which a thread waits. It must be the first read of
// the file.
//
// DuckDB opens files without O_CLOEXEC, which Python, Node, Go and Rust always set. Arrow and Java may not, but they read
// far less at a time than the buffer that DuckDB has for JSON. Its other readers stop at the file's size.
func (id ID) ReadsLikeDuckDB(file *Descriptor) bool {
	const leastBuffer = 16 << 20
	if size, ok := id.readSize(); ok && size < leastBuffer {
		return false
	}
	return !file.closesOnExec(id)
}
