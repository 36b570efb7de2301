package cli

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/logstore/config"
)

const (
	variablePrefix = "KLOGFS_"
	propertyPrefix = variablePrefix + "PROPERTY_"
)

// variableOf returns the name of the variable that stands for a flag.
func variableOf(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// propertyOf returns the server property that the end of a variable's name stands for.
func propertyOf(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", ".")) }

var (
	// otherVariable matches the variables that klogfs and its tests read elsewhere.
	otherVariable = lazy.Regexp(`^KLOGFS_(KEY_FILE|MIN_TIME_LIMIT|REQUIRE|SEED|SOAK|CRASHES|(KAFKA|TEST|BENCH)_(DIR|VERSION|PROGRAM|ISOLATED))=`)
	// serviceVariable matches those that Kubernetes sets for a service whose name begins with klogfs.
	serviceVariable = lazy.Regexp(`^\w*_(SERVICE_(HOST|PORT\w*)=|PORT_\d+_(TCP|UDP|SCTP)\w*=|PORT=(tcp|udp|sctp)://)`)
	// protectionVariable matches those that are meant to turn on logins or TLS. The server must not start without these.
	protectionVariable = lazy.Regexp(`^KLOGFS_(USERS|TLS|SSL|SASL)(_|$)`)
	// brokerVariable matches the settings that a broker's image needs, and captures what may be another property.
	brokerVariable = lazy.Regexp(`^KAFKA_(?:CFG_\w+|(?:ADVERTISED_)?LISTENERS|CREATE_TOPICS|ZOOKEEPER_CONNECT|PROCESS_ROLES|(\w+))$`)
)

// origins has the variable that each setting was taken from. A setting is a flag with its dashes, or a server property.
type origins map[string]string

// applyEnvironment sets the flags and server properties that the command line leaves out, from their variables.
func applyEnvironment(c *cli.Context) (origins, error) {
	flags := map[string]cli.Flag{}
	for _, flag := range flagsOf(c.Command) {
		flags[variableOf(longName(flag))] = flag
	}
	from := origins{}
	for _, entry := range slices.Sorted(slices.Values(os.Environ())) {
		var err error
		name, value, _ := strings.Cut(entry, "=")
		value = strings.TrimSuffix(value, "\r") // from a file with CRLF
		switch {
		case !strings.HasPrefix(name, variablePrefix), otherVariable().MatchString(entry), serviceVariable().MatchString(entry):
		case flags[name] != nil:
			err = from.setFlag(c, flags[name], name, value)
		case strings.HasPrefix(name, propertyPrefix):
			err = from.setProperty(c, name, value)
		default:
			err = unknownVariable(c, name, slices.Sorted(maps.Keys(flags)))
		}
		if err != nil {
			return nil, err
		}
	}
	return from, nil
}

// emptyVariable returns the error for a variable without a value. That is often a mistake in a template, and the default
// may be a server without a login.
func emptyVariable(name string) error {
	return usage("%s is empty: give it a value, or unset it", name)
}

func (o origins) setFlag(c *cli.Context, flag cli.Flag, variable, value string) error {
	name := longName(flag)
	if lineOf(c).find(name) != nil {
		return nil
	}
	if err := checkVariable(flag, variable, value); err != nil {
		return err
	}
	values := []string{decimal(flag, value)}
	switch {
	case name == "topic":
		values = splitTopics(value)
	case isRepeatable(flag) && name != "property": // cleanup.policy=compact,delete is one setting
		values = strings.Split(value, ",")
	}
	for _, v := range values {
		if err := c.Set(namesOf(flag)[0], v); err != nil {
			return usage("%s %q is not a valid value for %s", variable, value, dashed(name))
		}
	}
	o[dashed(name)] = variable
	return nil
}

func checkVariable(flag cli.Flag, variable, value string) error {
	_, isDuration := flag.(*cli.DurationFlag)
	_, notBool := strconv.ParseBool(value)
	switch {
	case value == "":
		return emptyVariable(variable)
	case !takesValue(flag) && notBool != nil:
		return usage("%s %q is neither true nor false", variable, value)
	case isNumber(flag) && !wholeNumber().MatchString(value):
		return usage("%s %q is not a whole number", variable, value)
	case isDuration:
		return checkDuration(variable, value)
	}
	return nil
}

func (o origins) setProperty(c *cli.Context, variable, value string) error {
	key := propertyOf(strings.TrimPrefix(variable, propertyPrefix))
	given, err := keyValues(c.StringSlice("c"), "-c")
	if _, overridden := given[key]; overridden || err != nil {
		return err
	}
	if value == "" {
		return emptyVariable(variable)
	}
	o[key] = variable
	return c.Set("c", key+"="+value)
}

// unknownVariable returns an error for a typo. Any other variable may be for a script around klogfs, and gets a warning.
func unknownVariable(c *cli.Context, variable string, known []string) error {
	var names []string
	for _, name := range known {
		names = append(names, propertyOf(strings.TrimPrefix(name, variablePrefix)))
	}
	name := strings.TrimPrefix(variable, variablePrefix)
	if config.IsServerKey(propertyOf(name)) {
		return usage("unknown variable %s: did you mean %s?", variable, propertyPrefix+name)
	}
	if near := usertext.NearMiss(propertyOf(name), names); near != "" {
		return usage("unknown variable %s: did you mean %s?", variable, known[slices.Index(names, near)])
	}
	if protectionVariable().MatchString(variable) {
		return usage("unknown variable %s: logins need KLOGFS_USERS, and TLS needs KLOGFS_TLS_CERT and KLOGFS_TLS_KEY", variable)
	}
	if !daemon.InBackground() { // the process that has started it has warned
		warn(c, "%s has no effect: klogfs serve has no such flag", variable)
	}
	return nil
}

// warnOfBrokerVariables warns of settings that were copied from a broker's container.
func warnOfBrokerVariables(c *cli.Context) {
	var names []string
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		m := brokerVariable().FindStringSubmatch(name)
		if m != nil && (m[1] == "" || config.IsServerKey(propertyOf(m[1]))) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		slices.Sort(names)
		warn(c, "a broker's variables have no effect (%s): use KLOGFS_LISTEN, KLOGFS_ADVERTISE, KLOGFS_TOPIC and %sNAME",
			strings.Join(names, ", "), propertyPrefix)
	}
}

// explain adds to an error the variables behind the settings that it names.
func (o origins) explain(err error) error {
	if err == nil {
		return nil
	}
	var notes []string
	for _, setting := range slices.Sorted(maps.Keys(o)) {
		named := regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(setting) + `($|[^\w.-])`)
		if named.MatchString(err.Error()) {
			notes = append(notes, setting+" is from "+o[setting])
		}
	}
	if len(notes) == 0 {
		return err
	}
	return fmt.Errorf("%w (%s)", err, strings.Join(notes, ", "))
}
