package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
)

// judge returns the objection to a broker's property that a store doesn't read, or nil.
func judge(c *cli.Context, key, value string) *config.Objection {
	return config.JudgeUnread(key, value, config.ServerFlags{
		AllowDelete:          c.Bool("allow-delete") || c.Bool("temporary") && !c.IsSet("allow-delete"),
		AnyReplicationFactor: c.Bool("any-replication-factor"),
	})
}

// dropUnread removes the properties of a broker that a store doesn't read from those of -c. If one asks for something that
// klogfs won't do, it warns, or returns an error.
func dropUnread(c *cli.Context, given map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if !config.IsUnread(key) {
			continue
		}
		objection := judge(c, key, given[key])
		delete(given, key)
		switch {
		case objection == nil:
		case objection.Grave:
			return usage("%s: %s", key, objection.Advice)
		default:
			warn(c, "%s has no effect: %s", key, objection.Advice)
		}
	}
	return nil
}

// warnOfUnread names the properties of a file that ask an endpoint for something that it won't do. None is an error,
// because the file may be that of the broker whose disk is read.
func warnOfUnread(c *cli.Context, file string, all map[string]string) {
	serves := c.Command.Name == "serve" || c.IsSet("listen")
	if !serves {
		return
	}
	keysByAdvice := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !config.IsUnread(key) {
			continue
		}
		objection := judge(c, key, all[key])
		if objection != nil {
			keysByAdvice[objection.Advice] = append(keysByAdvice[objection.Advice], key)
		}
	}
	for _, advice := range slices.Sorted(maps.Keys(keysByAdvice)) {
		const longest = 200
		warn(c, "%s: ignoring %s: %s", file, usertext.Clip(strings.Join(keysByAdvice[advice], ", "), longest), advice)
	}
}

// dropOtherAssignors leaves out a broker's own assignors, which are Java classes.
func dropOtherAssignors(c *cli.Context, file string, server config.Server) {
	list, set := server[config.ConsumerAssignors]
	if set && config.ValidateServer(config.Server{config.ConsumerAssignors: list}) != nil {
		warn(c, "%s: ignoring %s: klogfs has only uniform and range", file, config.ConsumerAssignors)
		delete(server, config.ConsumerAssignors)
	}
}
