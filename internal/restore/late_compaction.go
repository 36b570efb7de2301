package restore

import (
	"cmp"
	"maps"
	"slices"

	"klogfs/internal/backup/aside"
	"klogfs/logstore/layout"
)

// holdLateCompaction protects the records that a mirror has kept of topics that have become compacted, perhaps by mistake. Such a
// topic keeps its policy, because retention would delete its keys if that was no mistake. A lag holds the cleaner back instead.
// In a move, the old cluster's settings are the right ones.
func (b *input) holdLateCompaction() {
	const lagKey, century = "min.compaction.lag.ms", "3153600000000"
	if b.mirrorFiles == nil {
		return
	}
	held := map[string][]string{} // by the settings that end the wait
	var exposed []string
	for name, t := range b.topics {
		late := b.contents.LateCompaction(t.oldName)
		switch {
		case late == nil || !t.compacted() || isInternal(name):
		case !late.Started && !b.moving:
			own := lagKey + "=" + cmp.Or(t.config[lagKey], "0")
			if most, ok := t.config["max.compaction.lag.ms"]; ok { // alignLags raises it
				own += " and max.compaction.lag.ms=" + most
			}
			held[own] = append(held[own], name)
			t.config[lagKey] = century
		case !late.Started || b.mirrorFiles.File.Keep != layout.KeepCluster:
			exposed = append(exposed, name)
		}
	}
	for _, own := range slices.Sorted(maps.Keys(held)) {
		warnOf(b.warn, held[own], "compaction was turned on lately for %s, and would remove records that the mirror has kept, "+
			"so a new topic gets a "+lagKey+" of 100 years, which an existing one needs, too: "+
			"if that was a mistake, set cleanup.policy=delete with retention.ms=-1; otherwise set "+own)
	}
	warnOf(b.warn, exposed, "compaction was turned on for %s after the mirror began, and will remove replaced records that the mirror has kept: "+
		"if that was a mistake, undo it in the old cluster, run the mirror, and restore again")
	b.warnOfCopiedAgain()
}

// warnOfCopiedAgain names the directories with records from before a topic became compacted. A mirror that was behind for longer
// than delete.retention.ms has set them aside, and copied the compacted log.
func (b *input) warnOfCopiedAgain() {
	late := map[string]*layout.LateCompaction{}
	for _, t := range b.topics {
		if change := b.contents.LateCompaction(t.oldName); change != nil {
			late[t.oldName] = change
		}
	}
	if len(late) == 0 {
		return
	}
	entries, _ := b.medium.SetAsideFrom(b.mirrorFiles.Dir) // warnOfDeletedEarly reports the error
	var dirs []string
	for _, e := range entries {
		isOldCopy := e.Reason != aside.DeletedEarly && e.Reason != aside.DeletedTopic
		if isOldCopy && late[e.Topic] != nil && e.Since.Unix() >= late[e.Topic].Since.Unix() {
			dirs = append(dirs, shellDirs(e.Dir))
		}
	}
	warnOf(b.warn, dirs, "this restore may lack records from before compaction was turned on: the mirror has set them aside in %s")
}
