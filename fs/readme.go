package fs

import (
	"context"
	"strings"
)

// needs are what a command needs from the store.
type needs int

const (
	reads needs = 0
	// writes is for commands that change something, and logDirs for those that a cluster's mount doesn't have.
	writes needs = 1 << iota
	logDirs
	// inotify is for commands that may wait for events.
	inotify
	// deletes is for commands that need --allow-delete.
	deletes
	// allTopics is for commands that fail with --topic or --exclude.
	allTopics
)

// readmeExamples are the commands in the README of a mount, if they work there.
var readmeExamples = []struct {
	needs needs
	text  string
}{
	{writes, `mkdir topics/orders                     create a topic`},
	{writes, `echo hello >> orders-0/write            produce: each line becomes a record's value`},
	{writes, `cat records > orders-0/write.jsonl      produce records in the format of records.jsonl`},
	{writes, `cat pairs > topics/orders/write.tsv     produce lines of key, tab, value; the key selects the partition`},
	{writes, `cat file > orders-0/write.decoded.jsonl  encode JSON with the topic's schema`},
	{writes, `cp file orders-0/write.blob             produce a whole file as one value`},
	{writes, `cat batches > orders-0/write.batch      produce record batches, as a producer sends them`},
	{reads, `cat orders-0/values                     read all values, one per line`},
	{inotify, `tail -f orders-0/values                 print the last values and wait for more`},
	{reads, `cat orders-0/offset/0                   read one record's value, byte for byte`},
	{reads, `cat orders-0/offset/0.json              read the whole record as JSON`},
	{reads, `cat orders-0/offset/10..20              read the records from 10 to 19, one per line`},
	{reads, `cat orders-0/time/-15m                  read the first record of the last 15 minutes`},
	{reads, `cat orders-0/time/-15m..                read all records of the last 15 minutes`},
	{reads, `cat orders-0/follow                     wait for new records and print only these`},
	{reads, `head -1 orders-0/records.jsonl          read the first record as JSON; the file has all records`},
	{reads, `cat orders-0/decoded.jsonl              read all values as JSON, also Avro and Protobuf`},
	{reads, `cat topics/orders/values                read all partitions of a topic, in the order of time`},
	{reads, `cat topics/orders/rows.jsonl            read it as rows with time, key and value, for DuckDB, Polars or pandas`},
	{reads, `cat topics/users/latest.rows.jsonl      read the newest record of each key`},
	{reads, `cat topics/orders/time/-15m..           read the last 15 minutes of all partitions`},
	{reads, `cat topics/orders/follow                wait for new records in all partitions`},
	{reads, `klogfs cat --grep tea . orders          search all partitions of a topic, in the order of time`},
	{logDirs, `ls -l orders-0/segments/                list the segment files, as they are on disk`},
	{reads, `cat topics/users/keys/42                read the newest value of a key in a compacted topic`},
	{writes, `klogfs consume --group g . orders -- wc -l  give unread records to a command, and commit them if it succeeds`},
	{reads, `cat groups/<group>/orders-0/unread      read what a group has not read yet; reading never commits`},
	{writes, `echo 5 > groups/<group>/orders-0/offset  commit the next offset that the group reads`},
	{reads, `cat groups/<group>/orders-0/lag         see how many records the group is behind`},
	{reads, `cat groups/<group>/status.json          see the lag of all its partitions, and how old it is`},
	{logDirs | allTopics, `rsync -a --delete raw/ /backup/         make a backup; repeat until klogfs check passes it`},
	{writes | deletes, `echo 100 > orders-0/log-start-offset    delete the records before offset 100`},
	{writes, `echo retention.ms=3600000 >> topics/orders/config  keep records for an hour`},
	{reads, `tail errors                             see why a command was refused, and what to do`},
	{reads, `cat orders-0/status.json                see offsets, sizes and problems`},
	{writes | logDirs, `echo clean > control                    apply retention now`},
	{reads, `cat metrics                             see the metrics for Prometheus`},
	{logDirs, `klogfs warm --sizes --mount .           measure all files, so that ls shows exact sizes`},
}

const readmeEnd = `
A record has three files: offset/<n>, offset/<n>.json and offset/<n>.key have its
value, the whole record and its key. offset/earliest and offset/latest are the
first and the last record. Times look like time/2026-12-17T14:00, time/14:00 or
time/-15m, or as date -Is prints them. You can leave out either end of a range,
and add .jsonl or .tsv to get whole records, .decoded.jsonl for decoded values, or
.rows.jsonl for rows. A topic's latest takes the same endings.

ls hides follow and its other formats, such as follow.jsonl, because they never end.
Each record is in several files, so search one of them rather than a directory.
tail reads all of a topic's view first. For a large topic, use cat follow, or
tail -f time/-5m..
A log shipper starts over whenever a topic's view grows. Feed it from
klogfs cat --follow --group GROUP --commit-on-read instead.
`

const readmeCluster = `
Records are fetched when you read them. ls shows estimated sizes for a topic's views,
and for other files of more than 1 MB. raw/ and segments/ need all records, so they don't
exist here. For them, copy the cluster with klogfs mirror, and mount the copy.

A compacted topic has keys/, but ls hides it: the first lookup there fetches the whole topic.
`

const readmeWithoutEvents = `
To wait for new records, use cat orders-0/follow. This mount makes no inotify events,
so tail -f prints nothing new if it is that of uutils. status.json has the reason.
`

// readme is the README of the mount.
func (m *Mount) readme(context.Context) (content, error) {
	has, end := logDirs, readmeEnd
	if m.can.Raw == nil {
		has, end = reads, readmeEnd+readmeCluster
	}
	if m.events.whyNone() == nil {
		has |= inotify
	} else {
		end += readmeWithoutEvents
	}
	var b strings.Builder
	b.WriteString("This is a klogfs mount. It shows the topics and records of " + m.info.What + " as files.\n")
	if m.store.Writable() {
		has |= writes
	} else {
		b.WriteString("It is read-only.\n")
	}
	if m.info.IsSelection {
		b.WriteString("It shows only the topics that were chosen for it.\n")
	} else {
		has |= allTopics
	}
	if m.opts.AllowDelete {
		has |= deletes
	} else if m.store.Writable() {
		b.WriteString("It has no --allow-delete, so it refuses whatever would delete records, keys, offsets or topics.\n")
	}
	b.WriteString("\n")
	for _, e := range readmeExamples {
		if e.needs&has == e.needs {
			b.WriteString("  " + e.text + "\n")
		}
	}
	return content{[]byte(b.String() + end), m.started}, nil
}
