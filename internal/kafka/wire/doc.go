// Package wire carries the requests of a client to its brokers, on a handful of connections each.
//
// A broker answers the requests of one connection in order, but they need not wait for each other's answers. So only
// requests that may be held up for different reasons get different connections: each busy connection has one Kind.
//
//	pool.go      the brokers of a client
//	call.go      a request, and waiting for its answer
//	dispatch.go  which connection a request takes, and when another one is opened
//	conn.go      the requests in flight on a connection; frame.go: their bytes
//	login.go     opening a connection; sasl.go: logging in
//	quota.go     waiting as long as a broker asks
//	errors.go    whether a request that has failed was sent
//
// franz-go encodes the requests. Its client isn't used: it has fixed connections for each kind of request, of which only one
// fetches, and it can neither pace logins nor tell a caller that its request waits for a quota.
package wire
