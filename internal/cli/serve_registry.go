package cli

import (
	"fmt"
	"net"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/serve"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// registryAddress returns the address of --registry-listen. Without a host, it has that of the first --listen.
func registryAddress(c *cli.Context, first listenAddress) (a listenAddress, err error) {
	a.schemasTopic = c.String("schemas-topic")
	if err := layout.ValidateTopic(a.schemasTopic); err != nil {
		return a, usage("--schemas-topic: %v", err)
	}
	a.isWritable = c.Bool("registry-write") || c.Bool("temporary") && !c.IsSet("registry-write")
	given := strings.TrimSpace(c.String("registry-listen"))
	if !strings.Contains(given, ":") {
		given = ":" + given
	}
	if a.advertised, err = hostAndPort("--registry-listen", given); err != nil {
		return a, usage("--registry-listen %q is not [HOST:]PORT, such as 8081", c.String("registry-listen"))
	}
	if a.local, err = net.ResolveTCPAddr("tcp", given); err != nil {
		return a, fmt.Errorf("--registry-listen: %w", err)
	}
	if a.advertised.Host == "" {
		a.local.IP = first.local.IP
		a.local.Zone = first.local.Zone
	}
	if isWildcard(a.advertised.Host) {
		a.advertised.Host = first.advertised.Host
	}
	return a, checkReach(c, "--registry-listen "+a.local.String(), a.local)
}

// checkRegistrySource returns an error if the registry would write to a source that is only read.
func checkRegistrySource(registry *serve.Registry, stored source.Stored) error {
	if registry != nil && registry.Writable && stored.Writer() == nil {
		return usage("--registry-write needs a store without --read-only: klogfs only reads a broker's directory or a backup")
	}
	return nil
}
