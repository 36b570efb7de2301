package kafkatest

import (
	"bytes"
	"regexp"

	"klogfs/internal/test/fixture"
)

// AddListeners adds a listener for each security protocol, such as SASL_SSL, and returns their
// addresses by protocol. Call it before Start.
func (b *Broker) AddListeners(protocols ...string) map[string]string {
	b.tb.Helper()
	addrs := map[string]string{}
	fixture.EditFile(b.tb, b.properties(), func(text []byte) []byte {
		listeners := "listeners=" // also the end of advertised.listeners
		for _, protocol := range protocols {
			addrs[protocol] = ReserveAddr(b.tb)
			listeners += protocol + "://" + addrs[protocol] + ","
		}
		return bytes.ReplaceAll(text, []byte("listeners="), []byte(listeners))
	})
	return addrs
}

// Advertise makes a listener of AddListeners tell clients another address. Call it before Start.
func (b *Broker) Advertise(listener, addr string) {
	b.tb.Helper()
	advertised := regexp.MustCompile(`(advertised\.listeners=(?:.*,)?` + listener + `://)[^,\n]+`)
	fixture.EditFile(b.tb, b.properties(), func(text []byte) []byte { return advertised.ReplaceAll(text, []byte("${1}"+addr)) })
}
