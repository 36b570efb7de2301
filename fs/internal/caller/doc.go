// Package caller looks up the caller of a request in /proc. FUSE names only a thread. But whether a record is complete depends on
// the other processes that have the file open, and on whether its writer was killed.
// Which size a view must have depends on the program.
//
//	id.go          threads and their processes; proc.go reads their files
//	file.go        whether a close is the last one; descriptor.go finds the other descriptors
//	killed.go      processes that a signal is ending; processes.go has those that work on a file
//	signals.go     whether a signal asks a waiting caller to end
//	program.go     which program runs, with its arguments.go; syscall.go tells the call in which it waits
//	recent.go      what callers have lately done
//
// Nothing here may access a file in the mount: klogfs would wait for itself.
package caller
