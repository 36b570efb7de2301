package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
)

const (
	metadataVersion = "metadata.version"
	// oldestMetadata is the lowest level that Kafka 4 supports, 3.3-IV3. withDirectories, 3.7-IV2, is the first one in
	// which a partition knows its log directories.
	oldestMetadata, withDirectories = 7, 17

	// epochMargin is added to the highest known leader epoch. A client that still runs may have seen later ones, and
	// ignores metadata with an epoch below those.
	epochMargin = 1000
	// mostEpoch leaves room for a million elections. Only damage leads to a higher one.
	mostEpoch = math.MaxInt32 - 1_000_000
	// producerMargin is like epochMargin, for producer IDs.
	producerMargin = 1_000_000
)

// defaultFeatures are those of a new cluster of Kafka 4.0, for a backup that has none. Each later release can start with them.
var defaultFeatures = map[string]int16{metadataVersion: 25, "group.version": 1, "transaction.version": 2}

// releaseFor returns the oldest release of Kafka 4 that knows a level of metadata.version.
func releaseFor(level int16) string {
	newest := []int16{25, 27, 29, 30, 33} // of 4.0, 4.1 and so on
	minor, _ := slices.BinarySearch(newest, level)
	return fmt.Sprint("4.", minor)
}

// finishNew writes the metadata of the new cluster, and completes the log directories.
func (r *restore) finishNew(ctx context.Context) error {
	now := time.Now()
	records, err := r.metadata(now)
	if err != nil {
		return err
	}
	bootstrap, err := metalog.Bootstrap(records, now.UnixMilli())
	if err != nil {
		return err
	}
	r.report.ClusterID, r.report.RetentionScript = cmp.Or(r.ClusterID, layout.NewUUID()), r.retentionScript()
	controllers := r.targets[len(r.Brokers):]
	if len(controllers) == 0 {
		controllers = r.targets
	}
	for _, t := range r.targets {
		files := t.checkpoints(nil)
		files[layout.CleanShutdownFile], files[r.report.RetentionFile] = []byte(layout.CleanShutdown), []byte(r.report.RetentionScript)
		if slices.Contains(controllers, t) {
			files[layout.BootstrapFile] = bootstrap
		}
		// With this snapshot, one controller starts with and without controller.quorum.voters.
		if len(controllers) == 1 && t == controllers[0] {
			if files[layout.MetadataTopic+"-0/"+metalog.FirstSnapshotFile], err = metalog.Standalone(t.ID, t.directoryID, now.UnixMilli()); err != nil {
				return err
			}
		}
		files[layout.MetaPropertiesFile] = layout.EncodeMetaProperties(r.report.ClusterID, t.ID, t.directoryID)
		if err := cmp.Or(t.write(files), ctx.Err()); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		if err := t.restrict(r.Warn); err != nil {
			return err
		}
		if err := t.commit(); err != nil {
			return err
		}
	}
	return nil
}

// metadata returns the first records of the new cluster's metadata log.
func (r *restore) metadata(now time.Time) (records []coordinator.MetadataRecord, err error) {
	features := r.cluster.Features
	if features[metadataVersion] < oldestMetadata {
		features = defaultFeatures
	}
	r.report.Release = releaseFor(features[metadataVersion])
	records = append(records, &coordinator.FeatureLevelRecord{Name: metadataVersion, FeatureLevel: features[metadataVersion]})
	for _, name := range slices.Sorted(maps.Keys(features)) {
		if name != metadataVersion && name != "kraft.version" && features[name] > 0 { // the quorum keeps kraft.version itself
			records = append(records, &coordinator.FeatureLevelRecord{Name: name, FeatureLevel: features[name]})
		}
	}
	records = append(records, &coordinator.ProducerIDsRecord{BrokerID: r.targets[0].ID, BrokerEpoch: -1, NextProducerID: r.nextProducerID(now)})
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		if records, err = r.topics[name].appendRecords(records, features[metadataVersion] >= withDirectories); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.cluster.GroupConfigs)) {
		records = appendConfig(records, coordinator.GroupResource, name, r.cluster.GroupConfigs[name])
	}
	for _, user := range r.cluster.SCRAMUsers {
		records = append(records, user)
	}
	for _, quota := range r.cluster.Quotas {
		records = append(records, quota)
	}
	for _, acl := range r.cluster.ACLs {
		records = append(records, acl)
	}
	return records, nil
}

// nextProducerID returns the first producer ID that the new cluster assigns. If a producer got the ID of an earlier one,
// a broker would acknowledge its first records, and drop them as duplicates.
//
// Old segments may not have been read, and producers that still run may have written nothing yet. So the ID is at least
// the time in microseconds. No cluster gets near that by counting, not even one that an earlier restore has begun.
func (r *restore) nextProducerID(now time.Time) int64 {
	highest := r.cluster.NextProducerID
	for _, p := range r.parts {
		highest = max(highest, p.written.ProducerID)
	}
	return max(highest+producerMargin, now.UnixMicro())
}

// appendConfig appends the records that configure a topic or a group.
func appendConfig(records []coordinator.MetadataRecord, resourceType int8, name string, config map[string]string) []coordinator.MetadataRecord {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		records = append(records, &coordinator.ConfigRecord{ResourceType: resourceType, ResourceName: name, Name: key, Value: new(config[key])})
	}
	return records
}

// appendRecords appends the records that create the topic.
func (t *topic) appendRecords(records []coordinator.MetadataRecord, directories bool) ([]coordinator.MetadataRecord, error) {
	records = append(records, &coordinator.TopicRecord{Name: t.name, TopicID: t.id})
	records = appendConfig(records, coordinator.TopicResource, t.name, t.firstConfig())
	for _, p := range t.parts {
		epoch := max(p.log.LeaderEpoch(), p.written.LeaderEpoch, p.seenEpoch)
		if epoch > mostEpoch {
			return nil, fmt.Errorf("%s has leader epoch %d, which leaves too few for the new cluster: exclude its topic", p, epoch)
		}
		// The controller takes a broker that registers for the first time as one that has crashed, and removes it from
		// each ISR. Only a leader that is alone in its ISR is sure to be elected again. The others join it at once.
		leader := p.targets[0].ID
		record := &coordinator.PartitionRecord{PartitionID: p.Partition, TopicID: t.id, ISR: []int32{leader}, Leader: leader, LeaderEpoch: epoch + epochMargin}
		for _, target := range p.targets {
			if record.Replicas = append(record.Replicas, target.ID); directories {
				record.Directories = append(record.Directories, target.directoryID)
			}
		}
		records = append(records, record)
	}
	return records, nil
}
