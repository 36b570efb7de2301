package cli

import (
	"cmp"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/internal/base/lazy"
	"klogfs/internal/source/open"
)

// ignoredOptions are meant for mount(8) and systemd, or describe what klogfs does anyway. So are all that begin with x-.
var ignoredOptions = []string{
	"_netdev", "nofail", "auto", "noauto", "defaults", "comment", "user", "nouser", "users", "owner", "group",
	"rw", "async", "atime", "noatime", "relatime", "norelatime", "strictatime", "diratime", "nodiratime", "lazytime", "nolazytime",
}

// applyOptions sets the flags that are given as mount options, with -o. It returns the options for the kernel.
func applyOptions(c *cli.Context) (kernel []string, err error) {
	var options []string
	for _, list := range c.StringSlice("o") {
		split, err := splitOptions(list)
		if err != nil {
			return nil, err
		}
		options = append(options, split...)
	}
	for _, option := range options {
		name, _, _ := strings.Cut(option, "=")
		switch {
		case slices.Contains(ignoredOptions, name) || strings.HasPrefix(strings.ToLower(name), "x-"):
		case slices.Contains(fs.KernelOptions, option):
			kernel = append(kernel, option)
		case option == "remount":
			return nil, usage("-o remount: the options of a klogfs mount can't be changed: unmount it, and mount it again")
		case option == "ro":
			err = setOption(c, "read_only")
		case strings.Contains(name, ".") && open.IsCluster(c.Args().First()):
			return nil, usage("-o %s: server properties are for log directories, not for a cluster", option)
		case strings.Contains(name, "."):
			err = setOption(c, "property="+option)
		default:
			err = setOption(c, option)
		}
		if err != nil {
			return nil, err
		}
	}
	return kernel, nil
}

// setOption sets the flag that an option such as cache_size=2GB names.
func setOption(c *cli.Context, option string) error {
	key, value, hasValue := strings.Cut(option, "=")
	name := strings.ReplaceAll(strings.TrimLeft(key, "-"), "_", "-")
	flag := findFlag(flagsOf(c.Command), name)
	if flag == nil || flag == cli.HelpFlag || name == "o" {
		if near := nearestFlag(c.Command, name); near != "" && near != name {
			return usage("-o %s: unknown mount option: did you mean %s?", key, strings.ReplaceAll(near, "-", "_"))
		}
		return usage("-o %s: unknown mount option: use a flag of klogfs mount such as read_only, a server property such as num.partitions=3, or one of %s",
			key, strings.Join(fs.KernelOptions, ", "))
	}
	switch {
	case !hasValue && takesValue(flag):
		return usage("-o %s needs a value: write %s=VALUE", key, key)
	case !hasValue:
		value = "true"
	}
	given, before := c.IsSet(name), c.String(name)
	if err := c.Set(flag.Names()[0], value); err != nil {
		return usage("-o %s: %q is not a valid value: see the flag --%s", key, value, name)
	}
	if given && !isRepeatable(flag) && c.String(name) != before {
		return usage("-o %s: --%s is already %s, and takes only one value", option, name, before)
	}
	return nil
}

// firstOption matches the first option of a list: a key with a value in double quotes, in single quotes, or any text.
var firstOption = lazy.Regexp(`^(?:([^,"']*=)(?:"((?:[^"]|"")*)"|'((?:[^']|'')*)')|([^,]*))(?:,|$)`)

// splitOptions splits a list of options at commas. A value in single or double quotes can contain commas. In it, two
// quotes stand for one.
func splitOptions(list string) ([]string, error) {
	var options []string
	for list != "" {
		m := firstOption().FindStringSubmatch(list)
		if strings.Contains(m[4], `="`) || strings.Contains(m[4], `='`) {
			return nil, usage("-o %s: a value that begins with a quote must end with it", m[4])
		}
		option := strings.TrimSpace(m[1]+m[4]) + strings.ReplaceAll(m[2], `""`, `"`) + strings.ReplaceAll(m[3], `''`, `'`)
		if option != "" {
			options = append(options, option)
		}
		list = list[len(m[0]):]
	}
	return options, nil
}

// ownerIDs returns the numbers of the user and the group in --uid and --gid.
func ownerIDs(c *cli.Context) (uid, gid uint32, _ error) {
	userID, groupID := c.String("uid"), c.String("gid")
	if u, err := user.Lookup(userID); err == nil {
		userID = u.Uid
	}
	if g, err := user.LookupGroup(groupID); err == nil {
		groupID = g.Gid
	}
	u, err := strconv.ParseUint(userID, 10, 32)
	if err != nil {
		return 0, 0, usage("--uid %q is neither a number nor a user in /etc/passwd", userID)
	}
	g, err := strconv.ParseUint(groupID, 10, 32)
	if err != nil {
		return 0, 0, usage("--gid %q is neither a number nor a group in /etc/group: create it with groupadd", groupID)
	}
	return uint32(u), uint32(g), nil
}

// isClosedToItsUser reports whether the kernel will keep out the caller of sudo, or the owner of the files.
func isClosedToItsUser(opts fs.Options) bool {
	own := strconv.Itoa(os.Getuid())
	isSudo := cmp.Or(os.Getenv("SUDO_UID"), own) != own
	return !opts.AllowOther && (isSudo || opts.UID != uint32(os.Getuid()))
}
