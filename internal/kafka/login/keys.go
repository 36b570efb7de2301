package login

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
)

// usedKeys are the keys that klogfs honors for the brokers.
var usedKeys = slices.Concat(tlsProperties, []string{
	"security.protocol", "isolation.level", "client.id", "request.timeout.ms",
	"sasl.mechanism", "sasl.mechanisms", "sasl.jaas.config", "sasl.username", "sasl.password",
	"ssl.truststore.type", "ssl.truststore.password", "ssl.keystore.type", "ssl.keystore.password", "ssl.key.password",
	"ssl.endpoint.identification.algorithm", "enable.ssl.certificate.verification",
	"ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites",
})

// unusedKeys would change what a client reads, but klogfs has nothing like them. Nearly every consumer's file has one, so
// they aren't refused.
var unusedKeys = map[string]string{
	"auto.offset.reset":   "a group without a valid offset starts at the earliest record",
	"interceptor.classes": "records are read and written as they are",
}

// Warnings returns a message for each key that the user may expect to have an effect, although it has none.
func (p Properties) Warnings() (messages []string) {
	const most = 10
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch {
		case len(messages) == most:
			return messages
		case slices.Contains(usedKeys, key), strings.HasPrefix(key, "schema.registry."):
		case unusedKeys[key] != "":
			if value := strings.ToLower(p[key]); !slices.Contains([]string{"", "earliest", "smallest", "beginning"}, value) {
				messages = append(messages, fmt.Sprintf("%s has no effect: %s", key, unusedKeys[key]))
			}
		default:
			if meant := usertext.NearMiss(key, usedKeys); meant != "" && (p[meant] == "" || !strings.HasSuffix(key, meant)) {
				messages = append(messages, fmt.Sprintf("%q has no effect: did you mean %s?", key, meant))
			}
		}
	}
	return messages
}

// CheckPlaceholders returns an error if a value that klogfs uses must be filled in by one of Kafka's config providers.
func (p Properties) CheckPlaceholders() error {
	for _, key := range usedKeys {
		if p["config.providers"] != "" && strings.Contains(p[key], "${") {
			return fmt.Errorf("%s: config.providers are not supported; write the value instead of ${...}", key)
		}
	}
	return nil
}
