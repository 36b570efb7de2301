package cli

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"klogfs/logstore/partitioner"
)

func partitionerFlag(defaultText string) cli.Flag {
	return &cli.StringFlag{
		Name: "partitioner", DefaultText: defaultText,
		Usage: "`NAME`: choose a key's partition as Java does, or as kcat does with consistent_random",
	}
}

// chosenPartitioner returns the partitioner of the flag, or else that in the file of a cluster.
func chosenPartitioner(c *cli.Context) (none partitioner.Partitioner, _ error) {
	const key = "partitioner"
	if c.IsSet(key) {
		p, err := partitioner.Parse(c.String(key))
		if err != nil {
			return none, usage("--partitioner %q %v", c.String(key), err)
		}
		return p, nil
	}
	client, err := commandClient(c)
	if err != nil || client == nil {
		return none, err
	}
	name, err := client.file.Value(key, "topic."+key) // kcat takes both
	if err != nil || name == "" {
		return none, err
	}
	p, err := partitioner.Parse(name)
	if err != nil {
		return none, fmt.Errorf("%s: partitioner: its value %w", client.file.Name, err)
	}
	return p, nil
}
