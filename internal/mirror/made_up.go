package mirror

import "strings"

// IsMadeUp reports whether a mirror has given an ID to a topic that has none in the cluster.
func IsMadeUp(topicID string) bool { return strings.HasPrefix(topicID, madeUp) }
