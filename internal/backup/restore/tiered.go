package restore

import (
	"fmt"
	"strings"
)

// remoteMetadataTopic says which segments are in tiered storage, by topic ID and leader epoch. A restore keeps both. So
// if a topic got tiered storage again, a broker would take its segments for uploaded and delete them, or delete those
// of the old cluster.
const remoteMetadataTopic = "__remote_log_metadata"

// leaveOutRemoteMetadata removes remoteMetadataTopic from the selected topics.
func (b *input) leaveOutRemoteMetadata() {
	if b.topics[remoteMetadataTopic] != nil {
		delete(b.topics, remoteMetadataTopic)
		b.warn("leaving out " + remoteMetadataTopic + ": it describes the tiered storage of the old cluster")
	}
}

func (t *topic) isTiered() bool {
	return strings.EqualFold(strings.TrimSpace(t.config["remote.storage.enable"]), "true")
}

// warnOfTiered names the records that a broker had moved from its disk to tiered storage. A mirror has fetched those.
func (b *input) warnOfTiered() {
	if b.store.IsMirror() || b.fragment != nil {
		return
	}
	var missing []string
	for _, p := range b.parts {
		if !p.topic.tiered || p.source == nil {
			continue
		}
		if start := p.remoteStart(); start < p.log.Start {
			missing = append(missing, fmt.Sprintf("%d to %d of %s", start, p.log.Start-1, p))
		}
	}
	b.doubtRecords(missing, "the backup lacks offsets that may be only in tiered storage: %s; klogfs mirror copies them from a cluster that runs")
}

// remoteStart returns the log start offset that includes tiered storage, or 0 if the backup doesn't tell.
func (p *part) remoteStart() int64 {
	if start, ok := p.source.Dir.Checkpoints().LogStarts[p.origin()]; ok {
		return start
	}
	if epochs, err := p.source.ReadEpochs(); err == nil && len(epochs) > 0 { // verify reports the error
		return epochs[0].StartOffset
	}
	return 0
}
