package mirror

import (
	"klogfs/internal/base/system"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/partition"
)

// startWriteback lets the disk write the records of some answers during the next fetch, so that the next sync has little to do.
// A few records are better written with later ones.
func (f *fetcher) startWriteback(answers []cluster.Answer) {
	const leastBytes = 128 << 10
	var logs []*partition.Log
	for i := range answers {
		if len(answers[i].Batches) >= leastBytes {
			logs = append(logs, f.replicas[answers[i].Partition].log)
		}
	}
	if len(logs) == 0 || f.m.bucket != nil {
		return
	}
	f.writeback.Wait()
	f.writeback.Go(func() {
		for _, log := range logs {
			writeBack(log)
		}
	})
}

func writeBack(log *partition.Log) {
	segments := log.Segments()
	if len(segments) == 0 {
		return
	}
	active := segments[len(segments)-1]
	file, err := active.File.Acquire()
	if err != nil {
		return // it was deleted, or the next sync gets the error
	}
	defer active.File.Release()
	system.StartWriteback(file.Fd())
}
