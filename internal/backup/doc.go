// Package backup has what check, mirror and restore know of a backup. That is some log directories: a mirror, a store, a
// broker's disks, or a copy of one of them.
//
//   - A Medium is where it lies: in directories, or in a bucket (medium.go).
//   - The Require functions refuse directories that aren't one whole backup (dirs.go, together.go, complete.go).
//   - Identify tells its Kind and its cluster (identity.go). A Mirror has the files at a mirror's root (mirror.go, description.go).
//   - Contents has its topics and their settings (contents.go, topics.go).
//   - InUse tells whether a process writes to it (use.go), and AwaitMirror waits for that process (wait.go).
//   - Some of its records may lie in directories that a mirror has set aside (set_aside.go, check_aside.go).
//   - KeptSince tells whether a cluster has deleted records early (early.go).
//   - IsSameRecord compares a record of a backup with that of a cluster (records.go).
//
// Below this package, mirror writes a backup, verdict judges one, and restore turns one into a cluster again. Package aside has
// the format of the directories, and source/status that of a mirror's status.
package backup
