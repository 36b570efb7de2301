package cli

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/open"
	"klogfs/internal/source/tree"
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
	if open.IsCluster(c.Args().First()) || open.IsCluster(c.String("mount")) {
		return "", errCluster
	}
	if c.NArg() > 0 {
		return "", unexpectedArgument(c)
	}
	dirs, mount := usertext.SplitList(c.String("log-dirs")), c.String("mount")
	if len(dirs) > 0 && mount != "" {
		return "", usage("give only one of --log-dirs and --mount")
	}
	if len(dirs) == 0 && mount == "" {
		return "", usage("give --log-dirs or --mount")
	}
	return mount, nil
}

// openMount opens the mount of --mount, for a command that needs log directories behind it.
func openMount(c *cli.Context, point string) (*mounted.Mount, error) {
	m, err := mounted.Open(point, mounted.Options{})
	if err != nil || len(m.Info().LogDirs) > 0 {
		return m, err
	}
	advice := "the brokers manage their logs"
	if c.Bool("sizes") {
		advice = "programs get sizes when they need them; mount with --exact-sizes to lift the limits for that"
	}
	return nil, fmt.Errorf("%s is the mount of a cluster, but %s needs log directories: %s", point, c.Command.Name, advice)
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
	dirs := usertext.SplitList(c.String("log-dirs"))
	return dirs, checkLogDirsFlag(dirs)
}

func checkLogDirsFlag(dirs []string) error {
	for _, dir := range dirs {
		if open.IsCluster(dir) {
			return errCluster
		}
		if mounted.IsMount(dir) {
			return usage("%s is a klogfs mount: use --mount %s", dir, usertext.ShellPath(dir))
		}
	}
	return nil
}

// logDirArgs returns the log directories of a command that takes no other arguments.
func logDirArgs(c *cli.Context) ([]string, error) {
	dirs := usertext.SplitList(strings.Join(c.Args().Slice(), ","))
	if len(dirs) == 0 {
		return nil, usage("LOGDIR is missing")
	}
	return dirs, checkNotMounts(dirs)
}

// checkNotMounts returns an error if one of the log directories is in a klogfs mount, or is a cluster.
func checkNotMounts(dirs []string) error {
	for _, dir := range dirs {
		if open.IsCluster(dir) {
			return errCluster
		}
		if !mounted.IsMount(dir) {
			continue
		}
		if point, _ := mounted.Root(dir); point != "" {
			dir = point
		}
		return usage("%s is a klogfs mount: give its log directories instead, listed as logDirs in %s", dir, filepath.Join(dir, tree.StatusFile))
	}
	return nil
}
