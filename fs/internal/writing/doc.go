// Package writing has the open files that produce. It decides where a record ends, and what happens to it if its writer fails.
// The writers of package produce make the records.
//
//	files.go      all open files of a mount; mount.go is what they need from it
//	handle.go     what each kind of file does for a write, and close.go for a close; failures.go reports the errors
//	lines.go      lines and record batches, which must be written in order (lines_order.go)
//	behind.go     lines that are stored after their write has returned, with behind_store.go
//	value.go      a whole file as one value: blob.go for write.blob, and key.go with key_writer.go for a key
//	late.go       records that only the request RELEASE can store
//	sizes.go      the sizes that writers are shown
//	twins.go      a process that opens a file twice
//	writers.go    programs that have just written, and now set attributes
//	router.go     records that don't fit their topic
package writing
