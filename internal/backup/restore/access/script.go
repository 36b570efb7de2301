package access

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/base/usertext"
)

const scriptStart = `#!/bin/sh
# Gives the target the group settings, quotas and ACLs of the backup. It replaces other values, removes nothing, and can run again.
# It needs Kafka's tools in the PATH, and passes its arguments to them: --bootstrap-server HOST:PORT [--command-config FILE]
# Run it as a super user if you can: the old cluster's ACLs may take away your own rights.
export LC_ALL=C.UTF-8 # otherwise Java may change names that aren't ASCII
code=0`

// Script returns a shell script that creates what can be created, or "" if there is nothing.
func (d *Difference) Script() string {
	if len(d.commands) == 0 {
		return ""
	}
	lines := []string{scriptStart}
	for _, u := range d.missing.SCRAMUsers {
		lines = append(lines, usertext.Escape(fmt.Sprintf("# Left out for lack of a password: user %q with %s", u.Name, u.Mechanism)))
	}
	for _, field := range []string{GroupConfigs, Quotas, ACLs} { // the ACLs may take away the right to the others
		lines = append(lines, d.commands[field]...)
		for _, entry := range d.byHand[field] {
			message := fmt.Sprintf("left out the %s %s: use Kafka's admin API", words[field].noun, usertext.Escape(entry))
			lines = append(lines, `printf '%s\n' `+usertext.ScriptWord(message)+" >&2; code=1")
		}
	}
	return usertext.Script(strings.Join(lines, "\n") + "\nexit $code\n")
}

// flag returns a flag and its value as one word, so that the value may begin with a dash.
func flag(name, value string) string { return " " + usertext.ScriptWord("--"+name+"="+value) }

// isPassable reports whether kafka-configs.sh can take a name, and doesn't mistake it for the default.
func isPassable(name string) bool {
	return name != "" && name != "<default>" && !strings.Contains(name, "\x00")
}

func (d *Difference) addConfigs(field, entity string, config map[string]string) {
	command := `kafka-configs.sh "$@" --alter` + entity + flag("add-config", ConfigList(config)) + " || code=1"
	d.commands[field] = append(d.commands[field], command)
}

func (d *Difference) planGroups() {
	for _, group := range slices.Sorted(maps.Keys(d.missing.GroupConfigs)) {
		config := d.missing.GroupConfigs[group]
		switch {
		case len(config) == 0:
		case isPassable(group) && !strings.ContainsAny(strings.Join(slices.Collect(maps.Values(config)), ""), "[]\x00"):
			d.addConfigs(GroupConfigs, flag("group", group), config)
		default:
			d.byHand[GroupConfigs] = append(d.byHand[GroupConfigs], fmt.Sprintf("of %q", group))
		}
	}
}

func (d *Difference) planQuotas() {
	for _, q := range d.missing.Quotas {
		config := map[string]string{}
		for key, value := range q.Values {
			config[key] = strconv.FormatFloat(value, 'f', -1, 64)
		}
		entity := entityFlags(q.Entity)
		switch {
		case len(config) == 0:
		case entity != "":
			d.addConfigs(Quotas, entity, config)
		default:
			d.byHand[Quotas] = append(d.byHand[Quotas], "of "+entityOf(q))
		}
	}
}

// entityFlags returns the flags for the clients of a quota, or "" if there are none for them.
func entityFlags(entity map[string]*string) (flags string) {
	types := map[string]string{"user": "users", "client-id": "clients", "ip": "ips"}
	for _, kind := range slices.Backward(slices.Sorted(maps.Keys(entity))) {
		name := entity[kind]
		flags += flag("entity-type", types[kind])
		switch {
		case types[kind] == "", name != nil && !isPassable(*name):
			return ""
		case name == nil:
			flags += " --entity-default"
		default:
			flags += flag("entity-name", *name)
		}
	}
	return flags
}

// ConfigList returns a configuration as the value of --add-config.
func ConfigList(config map[string]string) string {
	var settings []string
	for _, key := range slices.Sorted(maps.Keys(config)) {
		value := config[key]
		if strings.ContainsAny(value, ",=") {
			value = "[" + value + "]"
		}
		settings = append(settings, key+"="+value)
	}
	return strings.Join(settings, ",")
}
