package login

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
)

// The keys of klogfs. Kafka's tools ignore them.
const (
	commandKey, commandTimeoutKey = "klogfs.oauth.command", "klogfs.oauth.command.timeout.ms"
	proxyKey, routesKey           = "klogfs.proxy", "klogfs.connect.to"
)

// BrokerKeys are the names for the list of brokers.
var BrokerKeys = []string{"bootstrap.servers", "metadata.broker.list"}

// usedKeys are the keys for the brokers whose misspellings get a warning.
var usedKeys = slices.Concat(tlsProperties, saslProperties, []string{
	"security.protocol", "isolation.level", "client.id", "request.timeout.ms", "max.request.size", "bootstrap.servers", "config.providers",
	"sasl.mechanism", "sasl.mechanisms", "sasl.login.callback.handler.class", "sasl.client.callback.handler.class",
	"sasl.kerberos.service.name", "sasl.kerberos.principal", "sasl.oauthbearer.scope", "sasl.oauthbearer.extensions",
	"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.header.urlencode",
	"ssl.truststore.type", "ssl.truststore.password", "ssl.keystore.type", "ssl.keystore.password", "ssl.key.password",
	"ssl.endpoint.identification.algorithm", "enable.ssl.certificate.verification", "https.ca.location", "https.ca.pem",
	"ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.crl.location", "ssl.curves.list",
	commandTimeoutKey, proxyKey, routesKey,
})

// isForBrokers reports whether a key may be needed to connect to the brokers.
func isForBrokers(key string) bool {
	return strings.HasPrefix(key, "sasl.") || strings.HasPrefix(key, "ssl.") || slices.Contains(usedKeys, key) && !slices.Contains(BrokerKeys, key)
}

// unusedKeys would change what a client reads, but klogfs has nothing like them. Nearly every consumer's file has one, so
// they aren't refused.
var unusedKeys = map[string]string{
	"auto.offset.reset":   "a group without a valid offset starts at the earliest record",
	"client.rack":         "klogfs ignores racks, and always reads from the leader",
	"interceptor.classes": "records are read and written as they are",
}

// warnings returns a message for each key that the user may expect to have an effect, although it has none.
func (p Properties) warnings() (messages []string) {
	const most = 10
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch m := placeholder().FindStringSubmatch(p[key]); {
		case len(messages) == most:
			return messages
		case strings.HasPrefix(key, jaas), key == dirKey:
		case m != nil && usualProviders[m[1]] != "" && !p.lists(m[1]):
			messages = append(messages, fmt.Sprintf("%.100q has ${%s:...} as plain text: to fill it in, add config.providers=%[2]s", key, m[1]))
		case slices.Contains(usedKeys, key), strings.HasPrefix(key, "schema.registry."), strings.HasPrefix(key, "bearer.auth."):
		case unusedKeys[key] != "":
			if value := strings.ToLower(p[key]); !slices.Contains([]string{"", "earliest", "smallest", "beginning"}, value) {
				messages = append(messages, fmt.Sprintf("%s has no effect: %s", key, unusedKeys[key]))
			}
		default:
			if meant := usertext.NearMiss(key, usedKeys); meant != "" && (p[meant] == "" || !strings.HasSuffix(key, meant)) {
				messages = append(messages, fmt.Sprintf("%q has no effect: did you mean %s?", key, meant))
			} else if strings.HasPrefix(key, "klogfs.") {
				messages = append(messages, fmt.Sprintf("%.100q has no effect: klogfs has %s, %s and %s", key, commandKey, proxyKey, routesKey))
			}
		}
	}
	return messages
}
