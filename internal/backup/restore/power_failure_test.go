package restore_test

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/backup/restore"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// A broker doesn't start while stagingDir exists. With readyFile, the next run finishes the restore.
const (
	stagingDir = "unfinished-restore"
	readyFile  = stagingDir + "/ready"
)

// tree has the content of the files in a directory by their paths. Directories have the content "/".
type tree map[string]string

func readTree(t *testing.T, dir string) tree {
	t.Helper()
	files := tree{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." || path == logdir.LockFile { // to close that file would unlock it
			return err
		}
		content := []byte("/")
		if !entry.IsDir() {
			content, err = os.ReadFile(filepath.Join(dir, path))
		}
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func (files tree) has(path string) bool {
	_, ok := files[path]
	return ok
}

// inPlace returns the files outside of the staging directory.
func (files tree) inPlace() tree {
	files = maps.Clone(files)
	maps.DeleteFunc(files, func(path, _ string) bool { return strings.HasPrefix(path, stagingDir) })
	return files
}

// lacks returns a file of the result that is neither in place nor in the staging directory, or "".
func (files tree) lacks(result tree) string {
	for path, content := range result {
		staged := stagingDir + "/" + path
		isInPlace := files.has(path) && files[path] == content
		isStaged := files.has(staged) && files[staged] == content
		if !isInPlace && !isStaged {
			return path
		}
	}
	return ""
}

// targetState is a target at one moment. A power failure leaves any mixture of its two trees.
type targetState struct{ durable, current tree }

// restoreWithMoments restores a backup. It returns the states of the targets at the start, just before each sync, and at the end.
// The most is at risk at these moments. Each target counts as a file system of its own.
func restoreWithMoments(t *testing.T, opts restore.Options) (moments []map[string]targetState) {
	s := newSource(t, "a-0", "a-1")
	s.count("a-0", 4)
	s.count("a-1", 4)
	durable := map[string]tree{}
	for _, node := range opts.Brokers {
		durable[node.Dir] = readTree(t, node.Dir)
	}
	addMoment := func() {
		moment := map[string]targetState{}
		for dir, files := range durable {
			moment[dir] = targetState{maps.Clone(files), readTree(t, dir)}
		}
		moments = append(moments, moment)
	}
	fileSystemSynced := func(dir string) {
		addMoment()
		durable[dir] = readTree(t, dir)
	}
	// The sync of a directory saves no content, so only its removals count.
	dirSynced := func(dir string) {
		addMoment()
		current := readTree(t, dir)
		maps.DeleteFunc(durable[dir], func(path, _ string) bool {
			top, _, _ := strings.Cut(path, "/")
			return !current.has(top)
		})
	}
	restore.ObserveSyncs(t, fileSystemSynced, dirSynced)
	addMoment()
	run(t, s.closed(), opts)
	addMoment()
	return moments
}

// checkBrokersStartOnlyWhenComplete checks that a power failure leaves each target untouched, complete, or with its staging
// directory. After the restore has succeeded, it must leave the target complete.
func checkBrokersStartOnlyWhenComplete(t *testing.T, moments []map[string]targetState) {
	t.Helper()
	first, last := moments[0], moments[len(moments)-1]
	for i, moment := range moments {
		for dir, s := range moment {
			untouched := maps.Equal(s.current.inPlace(), first[dir].current)
			complete := maps.Equal(s.durable.inPlace(), last[dir].current)
			refused := s.durable.has(stagingDir) && s.current.has(stagingDir)
			if !untouched && !complete && !refused {
				t.Errorf("after a power failure at moment %d, a broker may start on an incomplete %s", i, dir)
			}
		}
	}
	for dir, s := range last {
		if !maps.Equal(s.durable, s.current) {
			t.Errorf("the restore has succeeded, but a power failure may still change %s", dir)
		}
	}
}

// A new broker finds the mark of a clean shutdown, and so doesn't check its logs. They must be durable before it can start.
func TestNewDisksSurvivePowerFailure(t *testing.T) {
	brokers := []restore.Node{{ID: 1, Dir: t.TempDir()}, {ID: 2, Dir: t.TempDir()}}
	moments := restoreWithMoments(t, restore.Options{Brokers: brokers})
	checkBrokersStartOnlyWhenComplete(t, moments)
	for dir, s := range moments[len(moments)-1] {
		if !s.durable.has(layout.CleanShutdownFile) {
			t.Errorf("%s isn't durably marked as cleanly shut down", dir)
		}
	}
}

// A restore into existing brokers can't be undone once it has replaced a log. So the next run must be able to finish it.
func TestExistingSurvivesPowerFailure(t *testing.T) {
	opts := stoppedBroker(t, noRetention...)
	opts.Brokers = append(opts.Brokers, restore.Node{ID: 1, Dir: stoppedBroker(t, noRetention...).Brokers[0].Dir})
	moments := restoreWithMoments(t, opts)
	checkBrokersStartOnlyWhenComplete(t, moments)
	first, last := moments[0], moments[len(moments)-1]
	for i, moment := range moments {
		var mayBeReady, touched bool
		for dir, s := range moment {
			mayBeReady = mayBeReady || s.current.has(readyFile)
			touched = touched || !maps.Equal(s.current.inPlace(), first[dir].current)
		}
		for dir, s := range moment {
			if path := s.durable.lacks(last[dir].current); path != "" && (mayBeReady || touched) {
				t.Errorf("after a power failure at moment %d, the next run may finish %s without %s", i, dir, path)
			}
			complete := maps.Equal(s.durable.inPlace(), last[dir].current)
			if touched && !complete && !s.durable.has(readyFile) {
				t.Errorf("after a power failure at moment %d, logs are replaced, but %s may not be marked as ready", i, dir)
			}
		}
	}
}
