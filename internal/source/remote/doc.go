// Package remote is the source for a Kafka cluster. It fetches only what somebody reads.
//
//	store.go      opening a store; retry.go: waiting for the cluster; client.go: the requests that it needs;
//	              denials.go: pausing those that were denied; pending.go: the waits that only a disk needs
//	catalog.go    the known topics; topics.go and config.go change them; brokers.go: the known brokers
//	partition.go  requests to a leader, the ends of its log, and truncations; status.go: its status;
//	              mod_time.go: when it has changed
//	by_name.go    what replaces topic IDs and leader epochs in a cluster without them
//	fetch.go      parts of a log (extent.go), which cache.go keeps on disk; gap.go: answers without records
//	cleaner.go    whether the cleaner may have replaced records before a view's end
//	records.go    single records by offset; time.go: by time; offsets.go: the offsets that have one
//	watch.go      the ends of many logs; fetcher.go: their record batches; traffic.go: which of them are read most;
//	              search_window.go: how many are fetched at once
//	whole_topic.go the same for the files of a topic
//	*_ahead.go    fetching and decoding before a reader asks; lease.go: using their memory again
//	describe.go   the status, the metrics and what top shows; logs.go: the sizes of many logs
//	text.go       records as text, with its positions (index.go), its size (size.go, sample.go, disk.go), its readers
//	              (reader.go, stream.go) and what shows that it has shifted (numbering.go, history.go)
//	first_look.go opening a text in one round trip; survey.go: what that must know about the logs of a topic;
//	              head.go: what it passes on to the reader
//	writer.go     lines become a request (request.go) of batches (outgoing.go), which producer.go, flight.go and window.go
//	              send exactly once; first_producer.go: their first producer ID
//	sequence.go   their numbers; unconfirmed.go and trace.go: finding those whose answer was lost
//	keys.go       the newest record of a key; keys_update.go: updating the indexes of a topic; keys_log.go: reading one log for
//	              that; keys_cursor.go: reading it again for a list
//	groups.go     consumer groups; transactions.go: what waits for an open transaction
//	admin.go      what only running brokers can tell, and a mount doesn't show
//
// Unless a type says otherwise, its methods may be called by several goroutines at once.
package remote
