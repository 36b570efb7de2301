package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
)

// An InertKey is a key of a topic in Kafka 4.4 that changes nothing in a store. Tools that copy a topic's configuration
// send all keys, and some read them back. So a store saves each value that has no effect on a single broker either.
type InertKey struct {
	Name string
	// ServerKey is the server property with the default, or "".
	ServerKey string
	Default   string
	// Check returns the reason if a value is invalid, or asks for something that klogfs lacks.
	Check func(value string) error
}

// InertKeys are sorted by name.
var InertKeys = []InertKey{
	{"errors.deadletterqueue.group.enable", "", "false", boolean},
	{"follower.replication.throttled.replicas", "", "", replicas},
	{"leader.replication.throttled.replicas", "", "", replicas},
	{"local.retention.bytes", "log.local.retention.bytes", "-2", atLeast(-2)},
	{"local.retention.ms", "log.local.retention.ms", "-2", atLeast(-2)},
	{
		"max.decompressed.message.bytes", "max.decompressed.message.bytes", "2147483639",
		only("2147483639", "klogfs derives that limit from max.message.bytes"),
	},
	{"remote.copy.lag.bytes", "log.remote.copy.lag.bytes", "-1", atLeast(-1)},
	{"remote.copy.lag.ms", "log.remote.copy.lag.ms", "0", atLeast(-1)},
	{"remote.log.copy.disable", "", "false", boolean},
	{"remote.log.delete.on.disable", "", "false", boolean},
	{"remote.storage.enable", "", "false", only("false", "klogfs has no tiered storage")},
}

// FindInertKey returns the key with a name, or nil.
func FindInertKey(name string) *InertKey {
	for i := range InertKeys {
		if InertKeys[i].Name == name {
			return &InertKeys[i]
		}
	}
	return nil
}

func boolean(value string) error {
	if value != "true" && value != "false" {
		return fmt.Errorf("%.100q is not one of true, false", value)
	}
	return nil
}

func atLeast(least int64) func(string) error {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < least {
			return fmt.Errorf("%.100q is not a whole number of at least %d", value, least)
		}
		return nil
	}
}

func only(taken, reason string) func(string) error {
	return func(value string) error {
		if value != taken {
			return fmt.Errorf("%s: leave this key out, or set it to %s", reason, taken)
		}
		return nil
	}
}

// replicas checks a list of throttled replicas.
func replicas(value string) error {
	const longest = 1 << 15
	if len(value) > longest {
		return fmt.Errorf("the list has more than %d bytes", longest)
	}
	if value == "" || value == "*" {
		return nil
	}
	valid, _ := regexp.MatchString(`^\d+:\d+( *, *\d+:\d+)*$`, value) // rare, so it isn't compiled at the start
	if !valid {
		return errors.New("write *, or a list such as 0:1,1:1")
	}
	return nil
}
