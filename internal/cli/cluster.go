package cli

import (
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/logstore"
)

func commandConfigFlag() cli.Flag {
	return &cli.StringFlag{Name: "command-config", Usage: "read the settings for TLS, SASL and isolation.level from `FILE`: Kafka's client.properties, or a file of kcat"}
}

// clientFlags returns the flags that say how to talk to a cluster.
func clientFlags() []cli.Flag {
	return []cli.Flag{
		commandConfigFlag(),
		&cli.DurationFlag{Name: "timeout", Value: 30 * time.Second, Usage: "fail if the cluster hasn't completed an operation after `DURATION`"},
	}
}

// clientConfig reads the file of --command-config, if there is one. It reads it only once, because it may be a pipe.
func clientConfig(c *cli.Context) (login.Config, error) {
	const key = "command-config"
	config, ok := c.App.Metadata[key].(login.Config)
	if ok || c.String(key) == "" {
		return config, nil
	}
	config, err := login.ReadConfig(c.String(key))
	for warning := range strings.Lines(config.Warnings) {
		warn(c, "%s: %s", c.String(key), strings.TrimSpace(warning))
	}
	if err == nil {
		c.App.Metadata[key] = config
	}
	return config, err
}

// clusterFlags returns the brokers in the address of a cluster, and the settings of --command-config.
func clusterFlags(c *cli.Context, address string) ([]string, login.Config, error) {
	brokers, err := cluster.ParseAddress(address)
	if err != nil {
		return nil, login.Config{}, usage("%v", err)
	}
	config, err := clientConfig(c)
	return brokers, config, err
}

// clientIsolation returns the isolation.level of --command-config.
func clientIsolation(c *cli.Context) (logstore.Isolation, error) {
	config, err := clientConfig(c)
	if config.ReadCommitted {
		return logstore.ReadCommitted, err
	}
	return logstore.ReadUncommitted, err
}
