package cluster

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"klogfs/internal/base/lazy"
)

// Scheme begins the address of a cluster.
const Scheme = "kafka://"

// listenerName matches what Kafka's clients ignore before a broker, such as SASL_SSL://.
var listenerName = lazy.Regexp(`^(?i:kafka://)?(?:([\w-]+)://)?`)

// ParseAddress returns the brokers in an address such as kafka://a:9092,b:9092 or SASL_SSL://a:9093. The default port is 9092.
func ParseAddress(address string) ([]string, error) {
	if strings.Contains(address, "@") { // the error must not show a password
		return nil, fmt.Errorf("a %s address can't have a user or password: put them in the --command-config file", Scheme)
	}
	if !strings.HasPrefix(address, Scheme) && Protocol(address) == "" {
		return nil, fmt.Errorf("%q is not the address of a cluster, such as %slocalhost:9092", address, Scheme)
	}
	var brokers []string
	for given := range strings.SplitSeq(address, ",") {
		given = strings.TrimSuffix(listenerName().ReplaceAllString(strings.TrimSpace(given), ""), "/")
		broker := given
		if !strings.Contains(broker, ":") || strings.HasSuffix(broker, "]") {
			broker += ":9092"
		}
		host, port, err := net.SplitHostPort(broker)
		if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || host == "" || strings.Contains(host, "/") {
			return nil, fmt.Errorf("%q in %s is not HOST:PORT", given, address)
		}
		brokers = append(brokers, broker)
	}
	return brokers, nil
}

// Protocol returns the security protocol that an address has before its first broker, or "".
func Protocol(address string) string {
	switch name := strings.ToUpper(listenerName().FindStringSubmatch(strings.TrimSpace(address))[1]); name {
	case "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
		return name
	}
	return ""
}
