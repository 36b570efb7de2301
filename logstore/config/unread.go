package config

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

//go:embed unread.properties
var unreadFile string

// unreadDefaults has Kafka's defaults for the server properties that a store doesn't read.
var unreadDefaults = sync.OnceValue(func() map[string]string {
	defaults := map[string]string{}
	for line := range strings.Lines(unreadFile) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if ok {
			defaults[key] = value
		}
	}
	return defaults
})

// IsUnread reports whether a key is a server property of Kafka or of Confluent's broker that a store doesn't read.
func IsUnread(key string) bool {
	_, known := unreadDefaults()[key]
	return known || hasPrefix(key, "confluent.", "listener.name.", "zookeeper.")
}

// UnreadKeys returns those of Kafka's keys, sorted.
func UnreadKeys() []string { return slices.Sorted(maps.Keys(unreadDefaults())) }

// ServerFlags are the flags of the endpoint that stand for server properties.
type ServerFlags struct{ AllowDelete, AnyReplicationFactor bool }

// An Objection says that klogfs won't do what a server property asks for.
type Objection struct {
	// Advice says what klogfs does instead, or which flag to use.
	Advice string
	// Grave is set if going on would mislead: clients or data would be elsewhere, or less protected than the user thinks.
	Grave bool
}

// JudgeUnread returns the objection to a property for which IsUnread is true. It returns nil if klogfs does what the value asks
// for anyway, or if the value can't matter on one node.
func JudgeUnread(key, value string, flags ServerFlags) *Objection {
	switch {
	case strings.HasSuffix(key, ".replication.factor") && !strings.HasPrefix(key, "confluent."):
		return judgeReplication(value, flags)
	case key == "delete.topic.enable":
		return judgeDeletion(value, flags)
	case key == "listener.security.protocol.map" && !strings.Contains(value, "SSL") && !strings.Contains(value, "SASL"):
		return nil
	case slices.Contains(asKlogfs[key], strings.ToLower(value)):
		return nil
	}
	kafkas, known := unreadDefaults()[key]
	if known && asKlogfs[key] == nil && strings.EqualFold(value, kafkas) {
		return nil
	}
	for _, rule := range rules {
		if hasPrefix(key, rule.prefixes...) {
			return rule.objection
		}
	}
	return &Objection{Advice: "klogfs has no such setting"}
}

func judgeReplication(value string, flags ServerFlags) *Objection {
	factor, err := strconv.ParseInt(value, 10, 16)
	switch {
	case err != nil || factor < 1:
		return &Objection{fmt.Sprintf("%.100q is not a replication factor: write 1", value), true}
	case factor > 1 && !flags.AnyReplicationFactor:
		return &Objection{"klogfs is one node without replication: write 1, or add --any-replication-factor", true}
	}
	return nil
}

func judgeDeletion(value string, flags ServerFlags) *Objection {
	value = strings.ToLower(value)
	err := boolean(value)
	switch {
	case err != nil:
		return &Objection{err.Error(), true}
	case value == "true" && !flags.AllowDelete:
		return &Objection{Advice: "clients can delete topics only with --allow-delete"}
	case value == "false" && flags.AllowDelete:
		return &Objection{"--allow-delete and --temporary let clients delete topics: give --allow-delete=false", true}
	}
	return nil
}

func hasPrefix(key string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}
