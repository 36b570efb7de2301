package cli

import (
	"io"

	"github.com/urfave/cli/v2"

	"klogfs/internal/restore"
)

// restoreSchemaFlags returns the flags with which a restore compares schemas.
func restoreSchemaFlags() []cli.Flag { return nil }

// restoreSchemaOptions parses these flags.
func restoreSchemaOptions(*cli.Context, io.Writer, string) (restore.SchemaOptions, error) {
	return restore.SchemaOptions{}, nil
}
