package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/userdir"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/client"
	"klogfs/internal/schema/registry"
	"klogfs/internal/schema/schemafile"
	"klogfs/logstore/layout"
)

const (
	// schemaPatience is how long a read of a mount waits for the topic with the schemas.
	schemaPatience = 10 * time.Second
	// registryTimeout limits the requests for a schema and all of its references, with the pauses that a registry asks for.
	registryTimeout = time.Minute
)

// schemaFlags returns the flags that say where schemas are, and what else to decode.
func schemaFlags() []cli.Flag {
	return group("Schemas",
		schemasTopicFlag(),
		&cli.StringFlag{Name: "schema-registry", Usage: "first ask the schema registry at `URL`"},
		&cli.StringFlag{Name: "schema-registry-config", Usage: "read the registry's settings from `FILE`"},
		&cli.StringSliceFlag{Name: "decode", Usage: "`[TOPIC=]KIND`: decode with a schema file or a serializer, such as order.avsc or glue"},
		&cli.StringSliceFlag{Name: "import-path", Usage: "find the imports of such files in `DIR`"},
	)
}

func schemasTopicFlag() cli.Flag {
	return &cli.StringFlag{Name: "schemas-topic", Value: registry.DefaultTopic, Usage: "read schemas from the topic `NAME`"}
}

func schemaFlagNames() []string { return flagNames(schemaFlags()) }

func flagNames(flags []cli.Flag) (names []string) {
	for _, f := range flags {
		names = append(names, longName(f))
	}
	return names
}

// newRegistry returns the registry for these flags.
func newRegistry(c *cli.Context, opts registry.Options) (*registry.Registry, error) {
	opts.Topic = c.String("schemas-topic")
	if err := layout.ValidateTopic(opts.Topic); err != nil {
		return nil, usage("--schemas-topic: %v", err)
	}
	for _, rule := range trimmedValues(c, "decode") {
		if err := opts.Serdes.Add(rule); err != nil {
			return nil, usage("--decode: %v", err)
		}
	}
	err := opts.Serdes.Check()
	if err != nil {
		return nil, usage("--decode: %v", err)
	}
	opts.Files, err = readSchemaFiles(c, opts.Serdes.Files())
	if err != nil {
		return nil, err
	}
	var schemas *registry.Registry
	server, err := registryClient(c, opts.Log, schemaCacheDir(c), func() string { return schemas.ClusterID() })
	if err != nil {
		return nil, err
	}
	if server != nil {
		opts.Finders = []registry.Finder{askServer(server)}
		opts.LastResort = server.OldCopy
		opts.Latest = func(ctx context.Context, subject string, tp naming.TopicPartition) (schema.Lookup, error) {
			return server.Latest(ctx, subject, tp.Topic)
		}
	}
	schemas = registry.New(opts)
	return schemas, nil
}

// readSchemaFiles returns the schemas in the files that --decode names.
func readSchemaFiles(c *cli.Context, given []string) (map[string]*schema.Schema, error) {
	importPaths := c.StringSlice("import-path")
	if len(given) == 0 && len(importPaths) > 0 {
		return nil, usage("--import-path needs a file in --decode, such as orders=shop.proto:shop.Order")
	}
	for _, dir := range importPaths {
		if _, err := os.Stat(dir); err != nil {
			return nil, usage("--import-path: %v", err)
		}
	}
	schemas := map[string]*schema.Schema{}
	for _, name := range given {
		s, err := schemafile.Read(name, importPaths)
		if err != nil {
			return nil, usage("--decode: %s", usertext.Escape(err.Error()))
		}
		schemas[name] = s
	}
	return schemas, nil
}

// registryClient returns a client for the registry in the flags, or else in the cluster's file. It returns nil if neither
// names a registry. cacheDir may be empty.
func registryClient(c *cli.Context, log *slog.Logger, cacheDir string, clusterID func() string) (*client.Client, error) {
	brokers, err := loggedInClient(c, log)
	if err != nil {
		return nil, err
	}
	brokers = cmp.Or(brokers, &clusterClient{})
	cfg := client.Config{URLs: c.String("schema-registry"), Brokers: brokers.login, ClusterID: clusterID, CacheDir: cacheDir, Log: log}
	flagged := c.IsSet("schema-registry") || c.IsSet("schema-registry-config")
	switch name := c.String("schema-registry-config"); {
	case !flagged && !client.IsIn(brokers.file):
		return nil, nil
	case !flagged, brokers.file != nil && name != "" && brokers.file.Name == name:
		cfg.File = brokers.file
	case name != "":
		if cfg.File, err = login.Open(name); err != nil {
			return nil, usage("%v", err)
		}
	}
	server, err := client.New(cfg)
	switch {
	case err != nil && !flagged && !brokers.named: // Kafka's tools ignore these keys, so they may be wrong
		warn(c, "not using the schema registry: %v", err)
	case err != nil:
		return nil, usage("%v", err)
	}
	return server, nil
}

func askServer(server *client.Client) registry.Finder {
	return func(ctx context.Context, id schema.ID, tp naming.TopicPartition) (*schema.Schema, error) {
		ctx, cancel := context.WithTimeout(ctx, timelimit.Of(registryTimeout))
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
	if dir, err := userdir.Cache(); err == nil {
		return filepath.Join(dir, "klogfs", "schemas")
	}
	if u, err := user.Current(); err == nil && u.HomeDir != "" { // systemd sets no HOME for root's services and mounts
		return filepath.Join(u.HomeDir, ".cache", "klogfs", "schemas")
	}
	return ""
}
