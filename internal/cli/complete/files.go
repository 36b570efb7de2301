package complete

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Files returns the files and directories whose path begins with word. A directory ends with a slash.
// Hidden files are left out unless word asks for them.
func Files(word string) (candidates []Candidate) {
	dir, name := filepath.Split(word)
	entries, _ := os.ReadDir(cmp.Or(dir, ".")) // what can't be read has no candidates
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), name) || name == "" && e.Name()[0] == '.' {
			continue
		}
		path := dir + e.Name()
		if e.IsDir() || e.Type() == fs.ModeSymlink && isDir(path) {
			path += "/"
		}
		candidates = append(candidates, Candidate{Word: path})
	}
	if name == ".." {
		candidates = append(candidates, Candidate{Word: word + "/"})
	}
	return candidates
}

// Dirs is like Files, but returns only directories.
func Dirs(word string) (candidates []Candidate) {
	for _, c := range Files(word) {
		if strings.HasSuffix(c.Word, "/") {
			candidates = append(candidates, c)
		}
	}
	return candidates
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
