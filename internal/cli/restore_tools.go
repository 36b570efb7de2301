package cli

import (
	"strings"

	"klogfs/internal/base/usertext"
)

// toolArguments returns the arguments with which Kafka's own tools reach the cluster.
func (c *clusterClient) toolArguments() string {
	words := "--bootstrap-server " + usertext.ShellWord(strings.Join(c.brokers, ","))
	if c.file.Name != "" {
		words += " --command-config " + usertext.ShellPath(c.file.Name)
	}
	return words
}
