// Package search finds records in all partitions of some topics, and prints them in the order of their timestamps.
//
//	search.go   a search; round.go reads all partitions up to their ends
//	stream.go   divides a partition into jobs, which run on all cores ahead of the output
//	read_ahead.go chooses the sizes of the fetches from a cluster
//	job.go      decodes, filters and formats one range of offsets; lines.go does that for a batch
//	merge.go    prints the lines of all streams, the earliest first; queue.go orders the streams
//	stretch.go  takes the lines of all streams for some time; stretch_sort.go sorts them
//	memory.go   limits the lines that wait for their turn; fetch_limit.go limits the parts that are being read
//	overflow.go keeps the rest of a batch that finds no memory; spill.go is the file for that
//	filter.go   selects records; print.go formats them; output.go writes them
//	template.go formats them as kcat does; template_parse.go parses such a format
//	offsets.go  finds where each partition starts and ends; partitions.go selects the partitions
//	group.go    starts them at the offsets of a consumer group; tracker.go tells package commit what the group has read
//	batches.go  prints one partition at a time, for klogfs consume
//	ranges.go   merges given offsets, for the files of package topictext
//	walk.go     reads a partition before the output begins, for latest.go and tail.go
//	latest.go   finds the newest record of each key; latest_table.go has the keys, and offset_set.go the result;
//	            latest_split.go warns of keys in several partitions
//	tail.go     finds where the last records begin; tail_reader.go reads one partition backwards;
//	            tail_check.go fails for a newer record before them
//	transactions.go reports what open transactions keep from the search
//	failures.go counts the records of which nobody knows whether they match
//
// A search first notes where each log ends, and reads up to there. To follow the topics, it does the same again for
// the records that have come since.
package search
