// Package referee tests that Kafka's clients read on every route what they read from Kafka.
//
// A seed makes a history, which is produced to a broker and to a store. A route is a place where the history lies, at rest or
// followed, and a way out of that place. Each reader of that way then reads, and the judge compares the result with the history. The
// original broker's answers go to the same judge, which shows that the history is modeled correctly.
//
//	history_test.go, log_test.go   the plan of a history, and what the logs must have after each act
//	scenes_test.go                 what a history has by plan: a large segment, and a tombstone that expires
//	player_test.go                 produces the plan
//	places_test.go, ways_test.go   the parts of a route: a new one is an entry in a table there
//	copy_test.go                   the place that rsync fills, and copies that the cleaner overtakes
//	killed_test.go                 the place of a mirror that is killed and started again
//	routes_test.go                 the routes of each tier
//	readers*_test.go, testdata     the clients, a mount's views, and klogfs cat
//	judge_test.go, excuses_test.go what is right, and which failures aren't the fault of klogfs
//
// klogfs reads committed records without a flag. Where nobody writes, it must give what Kafka gives once the open transactions
// are aborted.
//
// An even seed kills the broker and the store's server after the history, and an odd one stops them. CI has seed 0.
//
// With -short, a store stands in for the broker, and only the clients in Go read. These variables change a run:
//
//	KLOGFS_SEED         the first seed
//	REFEREE_HISTORIES   the number of seeds
//	REFEREE_ROUTE       a regular expression for the routes, such as bucket/followed/serve, or . for all
//	REFEREE_BINARY      the absolute path of another build of klogfs to judge
package referee
