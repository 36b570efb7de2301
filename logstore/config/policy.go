package config

import "strings"

// Compacts reports whether a value of cleanup.policy turns on compaction.
func Compacts(policy string) bool { return strings.Contains(policy, "compact") }
