package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/schema"
	"klogfs/internal/schema/client"
	"klogfs/internal/schema/registry"
	"klogfs/logstore"
)

// schemaPatience is how long a read of a mount waits for a source of schemas.
const schemaPatience = 10 * time.Second

// schemaFlags returns the flags that say where schemas are.
func schemaFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "schemas-topic", Value: registry.DefaultTopic, Usage: "read the schemas for Avro, Protobuf and JSON Schema from the topic `NAME`, which is the registry's kafkastore.topic"},
		&cli.StringFlag{Name: "schema-registry", Usage: "first ask the schema registry at `URL`, such as https://user:password@host:8081"},
		&cli.StringFlag{Name: "schema-registry-config", Usage: "read the settings for the schema registry from `FILE`, such as schema.registry.url, basic.auth.user.info and schema.registry.ssl.*"},
	}
}

func schemaFlagNames() (names []string) {
	for _, f := range schemaFlags() {
		names = append(names, longName(f))
	}
	return names
}

// newRegistry returns the registry for these flags.
func newRegistry(c *cli.Context, opts registry.Options) (*registry.Registry, error) {
	opts.Topic = c.String("schemas-topic")
	if err := logstore.ValidateTopic(opts.Topic); err != nil {
		return nil, usage("--schemas-topic: %v", err)
	}
	if c.IsSet("schema-registry") || c.IsSet("schema-registry-config") {
		server, err := client.New(client.Config{
			URLs: c.String("schema-registry"), File: c.String("schema-registry-config"), CacheDir: schemaCacheDir(c), Log: opts.Log,
		})
		if err != nil {
			return nil, usage("%v", err)
		}
		opts.Finders = []registry.Finder{askServer(server)}
	}
	return registry.New(opts), nil
}

func askServer(server *client.Client) registry.Finder {
	return func(ctx context.Context, id schema.ID, tp logstore.TopicPartition) (*schema.Schema, error) {
		ctx, cancel := context.WithTimeout(ctx, timelimit.Of(schemaPatience)) // for all references together
		defer cancel()
		s, err := server.FindFor(ctx, id, tp.Topic)
		if errors.Is(err, schema.ErrNotFound) {
			err = fmt.Errorf("%w at %s", err, server)
		}
		return s, err
	}
}

// schemaCacheDir returns the directory for the schemas of registries, or "" if the user has none.
func schemaCacheDir(c *cli.Context) string {
	if dir := c.String("cache-dir"); dir != "" {
		return filepath.Join(dir, "schemas")
	}
	if dir, err := os.UserCacheDir(); err == nil {
		return filepath.Join(dir, "klogfs", "schemas")
	}
	if u, err := user.Current(); err == nil && u.HomeDir != "" { // systemd sets no HOME for root's services and mounts
		return filepath.Join(u.HomeDir, ".cache", "klogfs", "schemas")
	}
	return ""
}
