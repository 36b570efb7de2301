package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/cli/envfile"
)

// serviceConfCommand is the command that the systemd units run first, with their file and their own keys.
func serviceConfCommand() *cli.Command {
	return &cli.Command{Name: "__service-conf", Hidden: true, OnUsageError: usageError, Action: serviceConfAction}
}

// sharedKey matches the keys that each unit takes. A key with a digit is no mistyped key of a unit.
var sharedKey = lazy.Regexp(`^(KLOGFS_KEY_FILE|AWS_[A-Z_]+|GO[A-Z]+|.*\d.*)$`)

func serviceConfAction(c *cli.Context) error {
	if c.NArg() < 2 {
		return usage("give a file and its keys")
	}
	name, keys := c.Args().First(), c.Args().Tail()
	text, err := usertext.ReadBytes(name, usertext.MaxList)
	if errors.Is(err, os.ErrNotExist) { // if the unit needs the file, systemd has failed already
		return nil
	}
	if err != nil {
		return err
	}
	err = envfile.Check(string(text), func(key string) error {
		if slices.Contains(keys, key) || sharedKey().MatchString(key) {
			return nil
		}
		return fmt.Errorf("unknown key: use %s, KLOGFS_KEY_FILE or AWS_*", strings.Join(keys, ", "))
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// serviceStoreCommand is the command with which klogfs@NAME creates its default store. It takes that path, and the unit's SOURCE.
func serviceStoreCommand() *cli.Command {
	return &cli.Command{Name: "__service-store", Hidden: true, OnUsageError: usageError, Action: serviceStoreAction}
}

// serviceStoreAction leaves a path alone that the user has chosen or made, because its disk may be missing.
func serviceStoreAction(c *cli.Context) error {
	dir, chosen := c.Args().Get(0), c.Args().Get(1)
	if _, err := os.Lstat(dir); chosen != dir || !errors.Is(err, os.ErrNotExist) {
		return nil // the mount reports what is wrong
	}
	return createStore(c, []string{dir}, nil)
}
