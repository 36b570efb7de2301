package restore

import (
	"cmp"
	"maps"
	"slices"

	"klogfs/logstore/layout"
)

// holdLateCompaction protects the records that a mirror has kept of topics that have become compacted, perhaps by mistake. Such a
// topic keeps its policy, because retention would delete its keys if that was no mistake. A lag holds the cleaner back instead.
// In a move, the old cluster's settings are the right ones.
func (b *input) holdLateCompaction() {
	const lagKey, century = "min.compaction.lag.ms", "3153600000000"
	if b.mirrorFiles == nil && b.fragment == nil {
		return
	}
	held := map[string][]string{} // by the settings that end the wait
	var exposed []string
	for name, t := range b.topics {
		late := b.contents.LateCompaction(t.oldName)
		if b.fragment != nil {
			late = b.fragment.LateCompaction
		}
		switch {
		case late == nil || !t.compacted() || isInternal(name):
		case !late.Started && !b.moving:
			own := lagKey + "=" + cmp.Or(t.config[lagKey], "0")
			if most, ok := t.config["max.compaction.lag.ms"]; ok { // alignLags raises it
				own += " and max.compaction.lag.ms=" + most
			}
			held[own] = append(held[own], name)
			t.config[lagKey] = century
		case !late.Started || b.fragment != nil || b.mirrorFiles.File.Keep != layout.KeepCluster:
			exposed = append(exposed, name)
		}
	}
	for _, own := range slices.Sorted(maps.Keys(held)) {
		warnOf(b.warn, held[own], "compaction was turned on lately for %s, and would remove records that the mirror has kept, "+
			"so it gets a "+lagKey+" of 100 years, unless the target already has the topic: "+
			"if that was a mistake, set cleanup.policy=delete with retention.ms=-1; otherwise set "+own)
	}
	warnOf(b.warn, exposed, "compaction was turned on for %s after the mirror began, and will remove replaced records that the mirror has kept: "+
		"if that was a mistake, undo it in the old cluster, run the mirror, delete the target's topic, and restore again")
}
