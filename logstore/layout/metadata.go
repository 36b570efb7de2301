package layout

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
)

const (
	// MetaPropertiesFile is the file by which a broker recognizes a log directory.
	MetaPropertiesFile = "meta.properties"
	// PartitionMetadataFile is the file with the topic ID in each partition's directory.
	PartitionMetadataFile = "partition.metadata"
	// MarkerFile marks a log directory that a store may write. It is a file because a broker
	// refuses to start if it finds an unknown directory.
	MarkerFile = "klogfs.json"
	// ProducersFile is in each log directory of a store that has given IDs to the producers of Kafka's clients.
	ProducersFile = "klogfs-producers.json"
	// MarkerVersion is the version of MarkerFile that this code reads and writes.
	MarkerVersion = 1
)

// StoreMetadata is the content of MarkerFile: metadata that Kafka keeps in its metadata log.
//
// The file is a sequence of JSON documents. The first one has all topics. Each later one is a line
// that was appended when topics changed, and has their new records, or null for a deleted topic. So
// a change costs the same however many topics there are.
type StoreMetadata struct {
	Version int              `json:"version"`
	Topics  map[string]Topic `json:"topics"`
	// Properties has the server properties that keep records longer than the defaults do.
	Properties config.Server `json:"properties,omitempty"`
	// Copy is set in a copy of a mount's raw/, until a store has opened it and set CleanupWaits for all topics.
	Copy bool `json:"copy,omitempty"`
	// WasCopy is set by a store whose directory began as a copy.
	WasCopy bool `json:"wasCopy,omitempty"`
}

// Topic is the metadata of a topic.
type Topic struct {
	// ID is the topic ID, as in partition.metadata.
	ID string `json:"id"`
	// Partitions is the number of partitions.
	Partitions int32 `json:"partitions"`
	// Dirs has the directory.id of each partition's log directory.
	Dirs []string `json:"dirs,omitempty"`
	// Config has the configuration keys that were set for this topic.
	Config map[string]string `json:"config,omitempty"`
	// RememberedPolicy is set if cleanup.policy in Config comes from a server property of an earlier start, not from the user.
	RememberedPolicy bool `json:"rememberedPolicy,omitempty"`
	// FormerRetention has what the topic of a mirror had instead of the retention in Config, in the last days.
	FormerRetention []Retention `json:"formerRetention,omitempty"`
	// LateCompaction is set if the topic of a mirror has ever become compacted. It stays if that is undone.
	LateCompaction *LateCompaction `json:"lateCompaction,omitempty"`
	// CleanupWaits is set while retention and compaction leave the topic alone, because it is in a copy of a store.
	CleanupWaits bool `json:"cleanupWaits,omitempty"`
	// Deleting is set while the topic is being deleted, until its directories are gone.
	Deleting bool `json:"deleting,omitempty"`
	// Removing is the number of partitions being deleted. Their numbers follow those of the
	// remaining partitions.
	Removing int32 `json:"removing,omitempty"`
	// Creating is the number of partitions being created, which follow the others. They don't exist until a later record
	// counts them in Partitions. A start deletes them, unless one has records.
	Creating int32 `json:"creating,omitempty"`
	// Aside is the name of the directory to which the partitions are moved instead of being deleted.
	Aside string `json:"aside,omitempty"`
	// DeletingDirs lists the directories that are being deleted.
	DeletingDirs []string `json:"-"`
	// Adopted is set if the store found existing logs of the topic instead of creating them.
	// Their offsets may have gaps that another store's cleaner left.
	Adopted bool `json:"adopted,omitempty"`
	// Cleaned has the partitions in which the store's own cleaner may have left gaps in the offsets.
	Cleaned []int32 `json:"cleanedPartitions,omitempty"`
	// AllCleaned is the same for all partitions. Earlier versions of klogfs wrote it.
	AllCleaned bool `json:"cleaned,omitempty"`
}

// WasCleaned reports whether the store's own cleaner may have left gaps in the offsets of a partition.
func (t *Topic) WasCleaned(partition int32) bool {
	return t.AllCleaned || slices.Contains(t.Cleaned, partition)
}

// IsDeleting reports whether the partition is being deleted.
func (t *Topic) IsDeleting(partition int32) bool {
	return t.Deleting || partition >= t.Partitions && partition < t.Partitions+t.Removing
}

// IsCreating reports whether the partition is being created.
func (t *Topic) IsCreating(partition int32) bool {
	return partition >= t.Partitions && partition < t.Partitions+t.Creating
}

// DeletionPending reports whether a deletion has begun but hasn't ended.
func (t *Topic) DeletionPending() bool { return t.Deleting || t.Removing > 0 }

// WithDeletion returns the record to store while partitions are being deleted: those with the number
// from and above, or the whole topic if from is 0. dirs are their directories.
func (t Topic) WithDeletion(from int32, dirs []string) Topic {
	if from == 0 {
		t.Deleting = true
	} else {
		t.Partitions, t.Removing = from, t.Partitions-from
	}
	t.DeletingDirs = append(t.DeletingDirs, dirs...)
	return t
}

// NewUUID returns a random UUID in Kafka's text form, URL-safe base64
// (org.apache.kafka.common.Uuid). It never begins with a dash, so that command lines don't take
// it for a flag.
func NewUUID() string {
	for {
		var b [16]byte
		_, _ = rand.Read(b[:]) // never fails
		b[6] = b[6]&0x0f | 0x40
		b[8] = b[8]&0x3f | 0x80
		if id := FormatUUID(b); !strings.HasPrefix(id, "-") {
			return id
		}
	}
}

// FormatUUID returns a UUID in Kafka's text form.
func FormatUUID(id [16]byte) string { return naming.FormatUUID(id) }

// ParseUUID parses a UUID in Kafka's text form. It returns the zero UUID for any other text.
func ParseUUID(s string) (id [16]byte) { return naming.ParseUUID(s) }

// markerDocument is a document of MarkerFile. A topic without a record was deleted.
type markerDocument struct {
	Version int               `json:"version"`
	Topics  map[string]*Topic `json:"topics"`
	// Only the first document has the other fields.
	Properties config.Server `json:"properties,omitempty"`
	Copy       bool          `json:"copy,omitempty"`
	WasCopy    bool          `json:"wasCopy,omitempty"`
}

// ParseStoreMetadata decodes and validates the content of MarkerFile. It ignores a last line that a
// crash has left incomplete.
func ParseStoreMetadata(file []byte) (*StoreMetadata, error) {
	m := &StoreMetadata{Version: MarkerVersion, Topics: map[string]Topic{}}
	file = bytes.TrimPrefix(file, []byte("\ufeff")) // from an editor
	documents := json.NewDecoder(bytes.NewReader(file))
	for {
		read := documents.InputOffset()
		var next markerDocument
		err := documents.Decode(&next)
		switch {
		case read > 0 && (errors.Is(err, io.EOF) || err != nil && isTornLine(file[read:])):
			return m, nil
		case err != nil:
			return nil, fmt.Errorf("parse %s: %w", MarkerFile, err)
		case next.Version != MarkerVersion:
			return nil, fmt.Errorf("%s has version %d, this klogfs knows %d", MarkerFile, next.Version, MarkerVersion)
		}
		if read == 0 {
			if err := config.ValidateRemembered(next.Properties); err != nil {
				return nil, fmt.Errorf("%s: %w: correct or remove that property in the file", MarkerFile, err)
			}
			m.Properties = next.Properties
			m.Copy = next.Copy
			m.WasCopy = next.WasCopy
		}
		if err := m.apply(next.Topics); err != nil {
			return nil, fmt.Errorf("%s: %w", MarkerFile, err)
		}
	}
}

// apply applies the records of a document.
func (m *StoreMetadata) apply(changed map[string]*Topic) error {
	for name, topic := range changed {
		if topic == nil {
			delete(m.Topics, name)
			continue
		}
		if err := topic.check(name); err != nil {
			return err
		}
		m.Topics[name] = *topic
	}
	return nil
}

// isTornLine reports whether the end of a file is an appended line that a crash has left incomplete:
// its last bytes are missing, or some are zeros that were never written.
func isTornLine(end []byte) bool {
	end = bytes.TrimPrefix(end, []byte("\n"))
	newline := bytes.IndexByte(end, '\n')
	return newline < 0 || newline == len(end)-1 && bytes.IndexByte(end, 0) >= 0
}

// maxPartitions limits how many partitions a damaged MarkerFile can make a store create.
const maxPartitions = 1 << 20

// check returns an error for a record that no store would have written.
func (t *Topic) check(name string) error {
	if err := errors.Join(ValidateTopic(name), config.ValidateTopic(t.Config)); err != nil {
		return err
	}
	if _, ok := ParseAsideName(t.Aside); t.Aside != "" && !ok {
		return config.Invalidf("topic %s can't be set aside in %q", name, t.Aside)
	}
	if t.Partitions < 0 || t.Removing < 0 || t.Creating < 0 || t.Partitions > maxPartitions || t.Creating > maxPartitions || t.Removing > maxPartitions ||
		len(t.Dirs) > int(t.Partitions+t.Removing) {
		return config.Invalidf("topic %s has %d partitions in %d directories", name, t.Partitions, len(t.Dirs))
	}
	return nil
}

// Encode returns the content of MarkerFile.
func (m *StoreMetadata) Encode() ([]byte, error) {
	file, err := json.MarshalIndent(m, "", "  ")
	return append(file, '\n'), err
}

// EncodeChanges returns the line to append to MarkerFile when the records of topics change. The record of
// a deleted topic is nil.
func EncodeChanges(changed map[string]*Topic) ([]byte, error) {
	line, err := json.Marshal(markerDocument{Version: MarkerVersion, Topics: changed})
	return append(line, '\n'), err
}

// WriteMetaProperties writes MetaPropertiesFile for a new log directory
// (org.apache.kafka.metadata.properties.MetaProperties, version 1). If the file exists, as in a log
// directory of an older broker, it only adds the directory ID.
func WriteMetaProperties(d disk.FS, dir, directoryID string) error {
	name := filepath.Join(dir, MetaPropertiesFile)
	text, err := ReadFile(d, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		text = metaProperties(NewUUID(), 1)
	case err != nil:
		return err
	case len(text) > 0 && text[len(text)-1] != '\n':
		text = append(text, '\n')
	}
	return ReplaceFile(d, name, fmt.Appendf(text, "directory.id=%s\n", directoryID))
}

func metaProperties(clusterID string, nodeID int32) []byte {
	return fmt.Appendf(nil, "#\n#klogfs\nnode.id=%d\nversion=1\ncluster.id=%s\n", nodeID, clusterID)
}

// EncodeMetaProperties returns the content of MetaPropertiesFile for a node of a cluster.
func EncodeMetaProperties(clusterID string, nodeID int32, directoryID string) []byte {
	return fmt.Appendf(metaProperties(clusterID, nodeID), "directory.id=%s\n", directoryID)
}

// EncodePartitionMetadata returns the content of PartitionMetadataFile.
func EncodePartitionMetadata(topicID string) []byte {
	return []byte("version: 0\ntopic_id: " + topicID)
}

// WritePartitionMetadata writes PartitionMetadataFile
// (org.apache.kafka.storage.internals.checkpoint.PartitionMetadataFile).
func WritePartitionMetadata(d disk.FS, dir, topicID string) error {
	return ReplaceFile(d, filepath.Join(dir, PartitionMetadataFile), EncodePartitionMetadata(topicID))
}

// Property returns the rest of the line of a properties file that begins with prefix, "" if
// there is none.
func Property(file []byte, prefix string) string {
	for line := range strings.Lines(strings.TrimPrefix(string(file), "\ufeff")) {
		if value, ok := strings.CutPrefix(line, prefix); ok {
			const longest = 1000 // the values are IDs, and a damaged one ends up in messages
			return strings.Clone(strings.TrimSpace(value[:min(len(value), longest)]))
		}
	}
	return ""
}
