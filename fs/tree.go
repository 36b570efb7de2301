package fs

import "strings"

// File describes files of a mount, for the documentation.
type File struct {
	// Paths are relative to the mount point. <p> stands for the directory of a partition, and other
	// words in angle brackets for any name of that kind. The path of a directory ends with a slash.
	Paths []string
	// About is Markdown with no other markup than `code`.
	About string
	// NeedsLogDirs is set if the mount of a cluster doesn't have the files, and NeedsCluster if no other mount has them.
	NeedsLogDirs, NeedsCluster bool
}

// Part is a group of files that belong together.
type Part struct {
	Title string
	Files []File
}

func file(paths, about string) File { return File{Paths: strings.Fields(paths), About: about} }

func logDirFile(paths, about string) File { return File{strings.Fields(paths), about, true, false} }

func clusterFile(paths, about string) File { return File{strings.Fields(paths), about, false, true} }

// Tree describes all files of a mount. The man page klogfs(5) and the tables in docs/files.md are made from it.
func Tree() []Part {
	return []Part{
		{"Reading", []File{
			file("<p>/values <p>/records.jsonl <p>/records.tsv", "All records, one per line: only their values, as JSON, or with tabs between the fields. `tail -f` works."),
			file("<p>/decoded.jsonl", "All values, one JSON document per line. Avro, Protobuf and JSON Schema are decoded, and `records.jsonl` has them in the field `decoded`."),
			file("<p>/rows.jsonl", "All records for SQL and dataframes: each has its time, and its key and value decoded."),
			file("<p>/follow <p>/follow.jsonl <p>/follow.decoded.jsonl <p>/follow.rows.jsonl",
				"New records only. A read waits for the next one. `ls` hides them."),
			file("<p>/offset/<n> <p>/offset/<n>.json <p>/offset/<n>.key",
				"One record: its value, all of it, or its key. The first file also has the key, the headers and the timestamp as attributes: `getfattr -d`."),
			file("<p>/offset/earliest <p>/offset/latest", "Links to the first and the last record."),
			file("<p>/time/<t>", "A link to the first record at or after a time: `2026-12-17T14:00`, `14:00`, `-15m`, or what `date -Is` prints."),
			file("<p>/offset/<a>..<b> <p>/time/<t1>..<t2>",
				"The records from the first offset or time up to, but not including, the second. "+
					"You can leave out either end, and add `.jsonl`, `.tsv`, `.decoded.jsonl` or `.rows.jsonl`. `mount --grace` ends a range of times early."),
			file("topics/<topic>/values topics/<topic>/records.jsonl topics/<topic>/records.tsv topics/<topic>/decoded.jsonl "+
				"topics/<topic>/rows.jsonl topics/<topic>/time/<t1>..<t2>",
				"The same views for all partitions, in the order of time, as `klogfs cat` prints them."),
			file("topics/<topic>/latest topics/<topic>/latest.rows.jsonl",
				"The current state: each key's newest record, without tombstones. "+
					"There are also `latest.jsonl`, `latest.tsv` and `latest.decoded.jsonl`. `ls` shows only `latest.rows.jsonl`, in a compacted topic."),
			file("topics/<topic>/follow topics/<topic>/follow.jsonl topics/<topic>/follow.decoded.jsonl topics/<topic>/follow.rows.jsonl",
				"The new records of all partitions, also of those that are added later. `ls` hides them."),
			file("<p>/schema/<id> <p>/schema/<subject>.latest", "A schema with its references, or a subject's latest ID, as JSON. `ls` hides them."),
		}},
		{"Writing", []File{
			file("<p>/write", "Produce: each line becomes the value of a record."),
			file("<p>/write.jsonl <p>/write.tsv", "Produce records with keys, headers and times, in the formats of `records.jsonl` and `records.tsv`."),
			file("<p>/write.decoded.jsonl <p>/schema/<id>.write.jsonl", "Encode lines of `decoded.jsonl` with the topic's latest schema, or another one."),
			file("<p>/write.blob", "Produce a whole file as one value: `cp photo.jpg orders-0/write.blob`."),
			file("<p>/write.batch", "Produce whole record batches, as a producer sends them or a segment contains them."),
			file("topics/<topic>/write topics/<topic>/write.jsonl topics/<topic>/write.tsv topics/<topic>/write.decoded.jsonl topics/<topic>/write.blob",
				"Produce to the partition that the key selects."),
		}},
		{"Topics, keys and consumer groups", []File{
			file("topics/<topic>/", "A topic. `mkdir` creates it, and `rmdir` deletes it if the mount has `--allow-delete`."),
			file("topics/<topic>/<n>", "A link to each partition. `mkdir <topic>-<n>` in the mount point adds the next partition."),
			file("topics/<topic>/config", "The topic's configuration. Append a line such as `retention.ms=3600000` to change it."),
			file("topics/<topic>/status.json", "The topic's ID, partitions and effective configuration."),
			file("topics/<topic>/keys/<key>",
				"The newest value of a key in a compacted topic. Read or write it. With `--allow-delete`, `rm` deletes it. In a cluster, `ls` hides `keys`."),
			file("groups/<group>/<p>/unread groups/<group>/<p>/unread.jsonl groups/<group>/<p>/unread.decoded.jsonl groups/<group>/<p>/unread.rows.jsonl",
				"The records that a consumer group has not read yet. Reading them never commits. `ls` hides them."),
			file("groups/<group>/<p>/offset", "The committed offset. Read or write it. With `--allow-delete`, `rm` deletes it."),
			file("groups/<group>/<p>/lag", "How many records the group is behind."),
			file("groups/<group>/status.json", "The group's state, and each partition's lag, its age, and the records that were deleted unread."),
			file("<p>/log-start-offset", "The first offset. With `--allow-delete`, write an offset to delete the records before it."),
			logDirFile("control",
				"Write `clean` to apply retention now, or `compact` to compact topics now."),
		}},
		{"Status and backups", []File{
			file("README", "Commands to try."),
			file("errors", "The newest refusals and warnings, with path, line, cause and remedy, and what `rm` has deleted. Look here after `Invalid argument`."),
			file("status.json metrics", "The status of the mount, as JSON and for Prometheus."),
			file("<p>/status.json", "Offsets, sizes, and the damage that was found."),
			file("activity.json <p>/newest.json", "What `klogfs top` shows: the figures of all partitions, and the newest records. `ls` hides them."),
			clusterFile("topics/<topic>/ends.json <p>/fetch",
				"What `klogfs cat` reads in the mount of a cluster: the ends of all partitions, and record batches. `ls` hides them."),
			file("topic-request", "What `klogfs topic` writes to create many partitions in one step. `ls` hides it."),
			logDirFile("sizes", "Reading it finds the exact sizes of all views, as `klogfs warm --sizes` does. `ls` hides it."),
			logDirFile("<p>/segments/", "The partition's files, as they are on disk."),
			logDirFile("raw/", "All logs as one Kafka log directory, for backups. A mount with `--topic` or `--exclude` refuses to list it."),
		}},
	}
}

// Examples returns the commands in the README of a mount, each with what it does.
func Examples() (examples [][2]string) {
	for _, e := range readmeExamples {
		command, about, _ := strings.Cut(e.text, "  ")
		examples = append(examples, [2]string{command, strings.TrimSpace(about)})
	}
	return examples
}
