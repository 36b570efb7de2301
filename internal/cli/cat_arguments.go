package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
)

// catArguments returns the source and the topics.
func catArguments(c *cli.Context) (open.Address, source.Topics, error) {
	from, topics, err := parseSource(c)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		err = fmt.Errorf("%w: try klogfs cat %s %s", err, usertext.ShellPath(inside.Point), usertext.ShellWord(inside.Topic))
	}
	switch invalid := source.Topics(topics).Validate(); {
	case slices.ContainsFunc(topics, open.IsCluster):
		err = usage("the cluster must come first: klogfs cat kafka://HOST:PORT TOPIC")
	case err != nil:
	case len(topics) == 0:
		err = usage("TOPIC is missing: give a name, or '*' for all topics")
	case invalid != nil:
		err = usage("%v", invalid)
	case from.Mount != "":
		err = refuseFlags(c, "is that of the mount: give it to klogfs mount", "schemas-topic")
	}
	return from, topics, err
}

// explainUnknownTopic adds advice to the error for an unknown topic.
func explainUnknownTopic(err error, from open.Address) error {
	unknown, ok := errors.AsType[*search.UnknownTopicError](err)
	if !ok {
		return err
	}
	list := "klogfs topic list " + usertext.ShellPath(from.String())
	tp, notPartition := logstore.ParseTopicPartition(strings.TrimSuffix(unknown.Name, "/"))
	switch {
	case strings.Contains(unknown.Name, ","):
		return fmt.Errorf("%w: separate topics with spaces, not commas", err)
	case strings.Contains(unknown.Name, "%"): // as with kcat -f
		return fmt.Errorf("%w: -f is short for --follow; for other fields than the value, use --format", err)
	case wholeNumber.MatchString(unknown.Name): // as with kcat -c
		return fmt.Errorf("%w: to limit the number of records, use -n %s", err, unknown.Name)
	case notPartition == nil:
		return fmt.Errorf("%w: if you mean a partition, give only its topic, %s; %s shows the topics", err, tp.Topic, list)
	}
	return fmt.Errorf("%w: %s shows the topics; to search for a text, use --grep", err, list)
}
