package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/remote"
)

// listedGroup is a line of groups --list --json.
type listedGroup struct {
	Group string `json:"group"`
	Type  string `json:"type,omitempty"`
	State string `json:"state,omitempty"`
}

func groupsList(c *cli.Context, s source.Source) error {
	if c.IsSet("state") || c.IsSet("type") {
		return listGroupStates(c, s)
	}
	names, failed := allGroups(c, s)
	for _, name := range names {
		var err error
		if c.Bool("json") {
			err = printJSON(c, listedGroup{Group: name})
		} else {
			_, err = fmt.Fprintln(c.App.Writer, nameCell(c.App.Writer, name))
		}
		if err != nil {
			return err
		}
	}
	return failed
}

// allGroups returns the groups that have offsets or members, sorted. With an error, it returns those that it has found.
func allGroups(c *cli.Context, s source.Source) ([]string, error) {
	names, failed := s.Groups(c.Context)
	live, isCluster := s.(*remote.Store)
	if failed != nil && !errors.Is(failed, source.ErrDenied) {
		return names, failed
	}
	if !isCluster {
		warnOfMissingGroups(c, s)
		_, err := s.Members(c.Context, "")
		if errors.Is(err, source.ErrMembersUnknown) {
			note(c, "a mount shows only the groups that have committed offsets: give kafka://HOST:PORT to see all")
		}
		return names, failed
	}
	listed, err := live.ListGroups(c.Context)
	if errors.Is(err, source.ErrUnsupported) {
		warn(c, "groups without committed offsets are missing: %v", err)
		err = nil
	}
	for _, g := range listed {
		if g.IsActive() {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	if err == nil || errors.Is(err, source.ErrDenied) {
		return slices.Compact(names), withCoordinators(c, live, cmp.Or(failed, err))
	}
	return slices.Compact(names), cmp.Or(failed, err)
}

// withCoordinators adds to the error of a list, which may be nil, that some groups have no coordinator to list them.
func withCoordinators(c *cli.Context, live *remote.Store, failed error) error {
	err := live.CheckCoordinators(c.Context)
	if failed != nil && err != nil {
		return fmt.Errorf("%w; %w", failed, err)
	}
	return cmp.Or(failed, err)
}

// givenList returns the value of --state or --type.
func givenList(c *cli.Context, flag string) (*optionalList, error) {
	list := c.Generic(flag).(*optionalList)
	if word := list.unknown(list.given); word != "" {
		return nil, usage("--%s %q is not %s", flag, word, oneOf(list.known))
	}
	return list, nil
}

func listGroupStates(c *cli.Context, s source.Source) error {
	states, badState := givenList(c, "state")
	types, badType := givenList(c, "type")
	flag := "--state"
	if !c.IsSet("state") {
		flag = "--type"
	}
	live, err := liveCluster(s, flag)
	if err := cmp.Or(badState, badType, err); err != nil {
		return err
	}
	listed, failed := live.ListGroups(c.Context)
	if failed != nil && len(listed) == 0 {
		return failed
	}
	failed = withCoordinators(c, live, failed)
	table := toolTable{columns: []toolColumn{{"GROUP", 25, false}, {"TYPE", 20, !c.IsSet("type")}, {"STATE", 20, !c.IsSet("state")}}}
	table.alwaysEscapes = true
	for _, g := range listed {
		state := cmp.Or(g.State, "Unknown")
		if !states.selects(state) || !types.selects(g.Type) {
			continue
		}
		if !c.Bool("json") {
			table.add(g.Name, g.Type, state)
		} else if err := printJSON(c, listedGroup{g.Name, g.Type, state}); err != nil {
			return err
		}
	}
	if c.Bool("json") {
		return failed
	}
	return cmp.Or(table.print(c.App.Writer), failed)
}

// warnOfMissingGroups says if log directories lack partitions of __consumer_offsets.
func warnOfMissingGroups(c *cli.Context, s source.Source) {
	store, isLocal := s.(*local.Store)
	if !isLocal {
		return
	}
	all, err := store.Holdings(c.Context, naming.GroupsTopic)
	if err == nil && len(all[0].Missing) > 0 {
		err = fmt.Errorf("%w: %s", &source.MissingError{Topic: naming.GroupsTopic, Partitions: all[0].Missing}, source.MissingAdvice)
	}
	if err != nil {
		warn(c, "groups may be missing: %v", err)
	}
}
