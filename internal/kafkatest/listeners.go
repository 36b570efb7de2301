package kafkatest

import (
	"bytes"
	"slices"

	"klogfs/internal/fixture"
)

// AddListeners adds a listener for each security protocol, such as SASL_SSL, and returns their
// addresses by protocol. Call it before Start.
func (b *Broker) AddListeners(protocols ...string) map[string]string {
	b.tb.Helper()
	addrs := map[string]string{}
	fixture.EditFile(b.tb, b.properties(), func(text []byte) []byte {
		// The two ports that the broker already has are still free, too.
		free := slices.DeleteFunc(freePorts(b.tb, len(protocols)+2), func(addr string) bool { return bytes.Contains(text, []byte(addr)) })
		listeners := "listeners=" // also the end of advertised.listeners
		for i, protocol := range protocols {
			addrs[protocol] = free[i]
			listeners += protocol + "://" + free[i] + ","
		}
		return bytes.ReplaceAll(text, []byte("listeners="), []byte(listeners))
	})
	return addrs
}
