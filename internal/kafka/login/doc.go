// Package login connects and logs in as the configuration files of Kafka's tools and of kcat say.
//
//	file.go        finds and reads a file; properties.go parses it, and providers.go fills in ${...}
//	renewed.go     builds a value again when its files have changed
//	config.go      what a file says about the brokers; keys.go warns of the rest
//	tls*.go        certificates, and the verification of servers; package keystore reads their formats
//	sasl*.go       the dialects of each mechanism; packages oauth, msk and kerberos get the credentials
//	registry.go    what a schema registry takes over from that login
package login
