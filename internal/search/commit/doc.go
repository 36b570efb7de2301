// Package commit commits for a consumer group what a search has delivered. It never joins the group.
//
//	committer.go  commits offsets, unless somebody else has committed meanwhile
//	consume.go    commits a batch once a command has succeeded with it; batch.go names it
//	print.go      commits what was printed
//	output.go     tells which printed records were delivered: taken from a pipe, synced to a file, or written to anything else
//
// So a kill at any moment repeats records, but loses none.
package commit
