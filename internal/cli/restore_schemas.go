package cli

import (
	"context"
	"io"
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/logstore/layout"
)

// restoreSchemaFlags returns the flags with which a restore compares schemas.
func restoreSchemaFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "schemas-topic", Value: registry.DefaultTopic, Usage: "compare schemas with those in the topic `NAME`"},
		&cli.StringFlag{Name: "schema-registry", Usage: "compare schemas with the registry at `URL`"},
		&cli.StringFlag{Name: "schema-registry-config", Usage: "read the registry's settings from `FILE`"},
		boolFlag("ignore-schemas", "only warn if schemas conflict"),
	}
}

// restoreSchemaOptions parses these flags.
func restoreSchemaOptions(c *cli.Context, out io.Writer, clusterID string) (restore.SchemaOptions, error) {
	opts := restore.SchemaOptions{Topic: c.String("schemas-topic"), Ignore: c.Bool("ignore-schemas"), Cluster: clusterArguments(c)}
	opts.Target = registryArguments(c) + opts.Cluster
	if err := layout.ValidateTopic(opts.Topic); err != nil {
		return opts, usage("--schemas-topic: %v", err)
	}
	// The restore reports failures itself. A cache would hide what the registry has now.
	log := slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelError}))
	server, err := registryClient(c, log, "", func() string { return clusterID })
	if server != nil {
		find := askServer(server)
		opts.Registry = func(ctx context.Context, id schema.ID, topic string) (*schema.Schema, error) {
			return find(ctx, id, naming.TopicPartition{Topic: topic})
		}
	}
	return opts, err
}

// registryArguments returns the flags with which another command finds the same schemas, each before a space.
func registryArguments(c *cli.Context) (words string) {
	for _, flag := range []string{"schemas-topic", "schema-registry", "schema-registry-config"} {
		switch value := c.String(flag); {
		case !c.IsSet(flag):
		case flag == "schema-registry" && strings.Contains(value, "@"):
			words += "--schema-registry URL " // it may have a password
		default:
			words += "--" + flag + " " + usertext.ShellWord(value) + " "
		}
	}
	return words
}
