package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// foundStore has the records and settings that were read from a mount.
type foundStore struct {
	logs     map[string]*foundLog
	settings map[string]string
}

type foundLog struct {
	topic, name string
	start, end  int64
	records     []foundRecord
}

type foundRecord struct {
	Offset     int64
	Key, Value *string
	id         int // the record's ID in the model, or 0 if it has none
}

// value returns the value, or "" for null.
func (r *foundRecord) value() string {
	if r.Value == nil {
		return ""
	}
	return *r.Value
}

// last returns the offset of the last record. If the log is empty, it returns the offset before the
// log start offset.
func (l *foundLog) last() int64 {
	if len(l.records) == 0 {
		return l.start - 1
	}
	return l.records[len(l.records)-1].Offset
}

// readMount reads all topics of a mount, and the offset of the group.
func readMount(point string) (*foundStore, error) {
	found := &foundStore{logs: map[string]*foundLog{}, settings: map[string]string{}}
	topics, err := os.ReadDir(filepath.Join(point, "topics"))
	if err != nil {
		return nil, err
	}
	for _, entry := range topics {
		if entry.Name() == "__consumer_offsets" {
			continue
		}
		if err := found.addTopic(point, entry.Name()); err != nil {
			return nil, err
		}
	}
	offset, err := os.ReadFile(filepath.Join(point, groupOffset))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	found.settings[groupOffset] = strings.TrimSpace(string(offset))
	return found, nil
}

func (found *foundStore) addTopic(point, topic string) error {
	var status struct {
		Partitions []int
		Config     map[string]string
	}
	if err := readJSON(filepath.Join(point, "topics", topic, "status.json"), &status); err != nil {
		return err
	}
	found.settings["topic "+topic] = exists
	found.settings["config "+topic] = status.Config[configKey]
	for _, n := range status.Partitions {
		log, err := readPartition(point, topic, fmt.Sprintf("%s-%d", topic, n))
		if err != nil {
			return err
		}
		found.logs[log.name] = log
		found.settings["start "+log.name] = strconv.FormatInt(log.start, 10)
		for _, r := range log.records {
			if topic != topicKeyed || r.Key == nil {
				continue
			}
			found.settings["key "+*r.Key] = r.value()
		}
	}
	return nil
}

func readPartition(point, topic, name string) (*foundLog, error) {
	// Reading the records waits until the log has been recovered. Reading status.json doesn't.
	text, err := os.ReadFile(filepath.Join(point, name, "records.jsonl"))
	if err != nil {
		return nil, err
	}
	var status struct {
		LogStartOffset, LogEndOffset, CorruptBatches int64
		Offline                                      string
	}
	if err := readJSON(filepath.Join(point, name, "status.json"), &status); err != nil {
		return nil, err
	}
	if status.Offline != "" || status.CorruptBatches != 0 {
		return nil, fmt.Errorf("%s has %d damaged batches, offline: %q", name, status.CorruptBatches, status.Offline)
	}
	log := &foundLog{topic: topic, name: name, start: status.LogStartOffset, end: status.LogEndOffset}
	for line := range strings.Lines(string(text)) {
		var r foundRecord
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return nil, fmt.Errorf("%s: %q: %w", name, line, err)
		}
		number, _, _ := strings.Cut(r.value(), ":")
		r.id, _ = strconv.Atoi(number) // 0 if the value isn't from valueOf
		log.records = append(log.records, r)
	}
	return log, nil
}

func readJSON(name string, v any) error {
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// matches reports whether a setting has one of the allowed values. The offset of a group may also
// be the log end offset, if the committed offset is beyond the end of the log.
func (found *foundStore) matches(name string, allowed []string) bool {
	got := found.settings[name]
	if slices.Contains(allowed, got) {
		return true
	}
	log := found.logs[groupLog]
	return name == groupOffset && log != nil && got == strconv.FormatInt(log.end, 10) && slices.ContainsFunc(allowed, func(s string) bool {
		offset, err := strconv.ParseInt(s, 10, 64)
		return err == nil && offset > log.end
	})
}
