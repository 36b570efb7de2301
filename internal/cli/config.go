package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
)

func configFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "c", Usage: "set a server property, such as num.partitions=3: `KEY=VALUE`", Aliases: []string{"property"}},
		&cli.StringFlag{Name: "config", Usage: "read server properties from `FILE`"},
	}
}

// serverConfig returns the server properties given with --config and -c. The file may be
// a broker's server.properties: keys that klogfs doesn't use are no error there.
func serverConfig(c *cli.Context) (config.Server, error) {
	server := config.Server{}
	if file := c.String("config"); file != "" {
		var err error
		if server, err = readServerConfig(c, file); err != nil {
			return nil, fmt.Errorf("--config: %w", err)
		}
	}
	given, err := keyValues(c.StringSlice("c"), "-c")
	if err != nil {
		return nil, err
	}
	if err := dropUnread(c, given); err != nil {
		return nil, err
	}
	maps.Copy(server, given)
	if err := config.ValidateServer(server); err != nil {
		return nil, usage("%v", err)
	}
	return server, nil
}

// readServerConfig returns the keys of a file that klogfs uses. It warns about others that resemble one.
func readServerConfig(c *cli.Context, file string) (config.Server, error) {
	text, err := usertext.ReadFile(file, usertext.MaxSettings)
	if err != nil {
		return nil, err
	}
	all, err := usertext.ParseProperties(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	all = config.Normalize(all)
	server := config.Server{}
	known := slices.Concat(config.ServerKeys(), config.UnreadKeys())
	warnings := 0
	ofBroker := false
	for _, key := range slices.Sorted(maps.Keys(all)) {
		const mostWarnings = 10
		if config.IsServerKey(key) {
			server[key] = all[key]
			continue
		}
		if config.IsUnread(key) {
			ofBroker = true
			continue
		}
		meant := meantServerKey(key, known)
		if meant != "" && warnings < mostWarnings {
			warn(c, "%s: line %d: %q has no effect: did you mean %s?", file, usertext.LineOfKey(text, key), key, meant)
			warnings++
		}
	}
	if len(server) == 0 && warnings == 0 && len(all) > 0 && !ofBroker {
		warn(c, "%s has no key that klogfs uses: write lines such as log.retention.hours=24", file)
	}
	warnOfUnread(c, file, all)
	dropOtherAssignors(c, file, server)
	return server, nil
}

// meantServerKey returns the key that an unknown one resembles, also as the key of a topic, or "".
func meantServerKey(key string, known []string) string {
	if meant := config.ServerKeyFor(key); meant != "" {
		return meant
	}
	if meant := usertext.NearMiss(key, known); !strings.HasSuffix(key, "."+meant) { // as in metadata.log.segment.bytes
		return meant
	}
	return ""
}

// keyValues parses settings of the form key=value, given with flag.
func keyValues(settings []string, flag string) (map[string]string, error) {
	values := make(map[string]string, len(settings))
	for _, s := range settings {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, usage("%s %q is not key=value", flag, s)
		}
		values[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return config.Normalize(values), nil
}
