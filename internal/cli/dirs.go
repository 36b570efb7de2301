package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/logdir"
)

// storeFlags returns the flags that say which store a command uses: the one in some log
// directories, or a mounted one. The command's action reads them with mountFlag and
// logDirsFlag.
func storeFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "log-dirs", Usage: "use the store in the log directories `DIRS`, separated by commas"},
		&cli.StringFlag{Name: "mount", Usage: "use the store mounted on `MOUNTPOINT`"},
	}
}

// mountFlag returns the mount point of --mount, or "" if --log-dirs is given instead. It
// returns an error if the command line has both flags, neither of them, arguments, or a cluster.
func mountFlag(c *cli.Context) (string, error) {
	if isCluster(c.Args().First()) || isCluster(c.String("mount")) {
		return "", errCluster
	}
	if c.NArg() > 0 {
		return "", unexpectedArgument(c)
	}
	dirs, mount := splitList(c.String("log-dirs")), c.String("mount")
	if len(dirs) > 0 && mount != "" {
		return "", usage("give only one of --log-dirs and --mount")
	}
	if len(dirs) == 0 && mount == "" {
		return "", usage("give --log-dirs or --mount")
	}
	if mount != "" && (mountedTopics{mount}).isCluster() {
		advice := "the brokers manage their logs"
		if c.Bool("sizes") {
			advice = "programs get sizes when they need them; mount with --exact-sizes to lift the limits for that"
		}
		return "", fmt.Errorf("%s is the mount of a cluster, but %s needs log directories: %s", mount, c.Command.Name, advice)
	}
	return mount, nil
}

func unexpectedArgument(c *cli.Context) error { return unexpected(c.Args().First()) }

func unexpected(argument string) error {
	if strings.Contains(argument, "@") { // what comes before may be a password
		argument = "…" + argument[strings.LastIndex(argument, "@"):]
	}
	return usage("unexpected argument %q", argument)
}

// errCluster is returned for a cluster in place of a directory. It doesn't quote the address, which may have a password.
var errCluster = usage("a kafka:// address is a cluster, not a directory: klogfs mirror copies a cluster to a directory")

// logDirsFlag returns the directories of --log-dirs.
func logDirsFlag(c *cli.Context) ([]string, error) {
	dirs := splitList(c.String("log-dirs"))
	for _, dir := range dirs {
		if isCluster(dir) {
			return nil, errCluster
		}
		if isMount(dir) {
			return nil, usage("%s is a klogfs mount: use --mount %s", dir, usertext.ShellPath(dir))
		}
	}
	return dirs, nil
}

// logDirArgs returns the log directories of a command that takes no other arguments.
func logDirArgs(c *cli.Context) ([]string, error) {
	dirs := splitList(strings.Join(c.Args().Slice(), ","))
	if len(dirs) == 0 {
		return nil, usage("LOGDIR is missing")
	}
	return dirs, checkNotMounts(dirs)
}

// checkNotMounts returns an error if one of the log directories is in a klogfs mount, or is a cluster.
func checkNotMounts(dirs []string) error {
	for _, dir := range dirs {
		if isCluster(dir) {
			return errCluster
		}
		if !isMount(dir) {
			continue
		}
		for parent := filepath.Dir(dir); parent != dir && isMount(parent); parent = filepath.Dir(dir) {
			dir = parent
		}
		return usage("%s is a klogfs mount: give its log directories instead, listed as logDirs in %s", dir, filepath.Join(dir, "status.json"))
	}
	return nil
}

// isMount reports whether dir is the root of a klogfs mount, or a partition there.
func isMount(dir string) bool {
	if !isFUSE(dir) {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, "status.json"))
	return err == nil && !logdir.IsLogDir(dir) // a mirror has such a file, too
}

func isFUSE(dir string) bool {
	var info unix.Statfs_t
	return unix.Statfs(dir, &info) == nil && info.Type == unix.FUSE_SUPER_MAGIC
}

// isOrWasMount is like isMount, but also true if the process of the mount has ended.
func isOrWasMount(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "status.json"))
	return errors.Is(err, unix.ENOTCONN) || isMount(dir)
}

// mountRoot returns the absolute path of a mount point, which stays valid when the mount is restarted. If name is the
// directory of a partition or a topic, below is its last element.
func mountRoot(name string) (point, below string, err error) {
	if point, err = filepath.Abs(name); err != nil {
		return "", "", err
	}
	parent := filepath.Dir(point)
	if filepath.Base(parent) == "topics" {
		parent = filepath.Dir(parent)
	}
	if isMount(parent) {
		return parent, filepath.Base(point), nil
	}
	return point, "", nil
}

// splitList splits a list at its commas. It omits empty elements.
func splitList(s string) []string {
	var all []string
	for _, element := range strings.Split(s, ",") {
		if element = strings.TrimSpace(element); element != "" {
			all = append(all, element)
		}
	}
	return all
}
