package teststore

import (
	"testing"

	"klogfs/logstore"
)

// TopicLog returns all partitions of a topic as one log.
func TopicLog(tb testing.TB, s *logstore.Store, name string) *logstore.TopicLog {
	tb.Helper()
	log, err := s.TopicLog(name)
	if err != nil {
		tb.Fatal(err)
	}
	return log
}

// ListKeys returns all listed keys with their values. No key may be listed twice.
func ListKeys(tb testing.TB, log *logstore.TopicLog) map[string]string {
	tb.Helper()
	listed := map[string]string{}
	l, err := log.Keys()
	if err != nil {
		tb.Fatal(err)
	}
	defer l.Close()
	for {
		more, err := l.Next(tb.Context())
		if err != nil {
			tb.Fatal(err)
		}
		if !more {
			return listed
		}
		key := string(l.Key())
		if _, twice := listed[key]; twice {
			tb.Errorf("%q is listed twice", key)
		}
		_, loc, err := log.FindKey(l.Key())
		if err != nil {
			tb.Fatal(err)
		}
		value, err := loc.ReadValue(nil)
		if err != nil {
			tb.Fatal(err)
		}
		listed[key] = string(value)
	}
}
