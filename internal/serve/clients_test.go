package serve

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	kasl "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/serve/sasl"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

func partitionOf(t *testing.T, truthFile string) naming.TopicPartition {
	name, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(truthFile), ".times.jsonl"), ".read_")
	return teststore.ParsePartition(t, fixture.Directory(strings.TrimSuffix(name, ".jsonl")))
}

func truthFiles(t *testing.T, truth string, patterns ...string) (all []string) {
	for _, pattern := range patterns {
		files, _ := filepath.Glob(filepath.Join(truth, pattern))
		if len(files) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		all = append(all, files...)
	}
	return all
}

func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func sameRecord(t *testing.T, got *kgo.Record, want fixture.Record) bool {
	return got.Offset == want.Offset && got.Timestamp.UnixMilli() == want.Timestamp &&
		sameBytes(got.Key, fixture.Bytes(t, want.Key)) && sameBytes(got.Value, fixture.Bytes(t, want.Value)) &&
		(want.TimestampType == "" || got.LeaderEpoch == want.LeaderEpoch && got.Attrs.TimestampType() == 1 == (want.TimestampType == "LogAppendTime")) &&
		slices.EqualFunc(got.Headers, want.Headers, func(got kgo.RecordHeader, want []*string) bool {
			return got.Key == *want[0] && sameBytes(got.Value, fixture.Bytes(t, want[1]))
		})
}

// TestFranzGoGetsWhatTheBrokerSent reads each partition of both fixtures. Small fetches come after those that have verified it.
func TestFranzGoGetsWhatTheBrokerSent(t *testing.T) {
	dir, truth := fixture.Unpack(t, "logs"), fixture.Unpack(t, "truth")
	before, s := fixture.States(t, dir), start(t, Options{}, dir, fixture.Unpack(t, "killed"))
	for _, c := range []struct {
		name      string
		isolation kgo.IsolationLevel
		bytes     int32
	}{{"read_committed", kgo.ReadCommitted(), 1 << 20}, {"read_uncommitted", kgo.ReadUncommitted(), 1 << 20}, {"read_committed", kgo.ReadCommitted(), 700}} {
		for _, file := range fixture.Sample(truthFiles(t, truth, "*."+c.name+".jsonl", "legacy-*.jsonl"), 4) {
			tp, want := partitionOf(t, file), fixture.Lines[fixture.Record](t, file)
			client := s.client(kgo.FetchIsolationLevel(c.isolation), kgo.FetchMaxPartitionBytes(c.bytes),
				kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Topic: {tp.Partition: kgo.NewOffset().AtStart()}}))
			for i, got := range consume(t, client, len(want)) {
				if !sameRecord(t, got, want[i]) {
					t.Fatalf("%s: got %.500v, want %.500v", filepath.Base(file), *got, want[i])
				}
			}
			client.Close()
		}
	}
	if s.stop(); !maps.Equal(before, fixture.States(t, dir)) {
		t.Error("the broker's directory has changed")
	}
}

func TestOffsetsAreTheBrokers(t *testing.T) {
	w := start(t, Options{}, fixture.Unpack(t, "logs"), fixture.Unpack(t, "killed")).dial()
	for _, file := range truthFiles(t, fixture.Unpack(t, "truth"), "*.times.jsonl") {
		tp := partitionOf(t, file)
		list := func(at int64) kmsg.ListOffsetsResponseTopicPartition {
			p := ask[*kmsg.ListOffsetsResponse](w, &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{
				{Topic: tp.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, CurrentLeaderEpoch: -1, Timestamp: at}}},
			}}).Topics[0].Partitions[0]
			checkCode(t, tp.String(), p.ErrorCode, nil)
			return p
		}
		lines := fixture.Lines[struct{ LogStartOffset, LogEndOffset, Time, Offset, Timestamp int64 }](t, file)
		if first, end := list(-2).Offset, list(-1).Offset; first != lines[0].LogStartOffset || end != lines[0].LogEndOffset {
			t.Errorf("%s: offsets %d to %d, want %+v", tp, first, end, lines[0])
		}
		latest := list(-3)
		for _, want := range lines[1:] {
			if got := list(want.Time); got.Offset != want.Offset || want.Offset >= 0 && (got.Timestamp != want.Timestamp || got.Timestamp > latest.Timestamp) {
				t.Fatalf("%s: got %+v, want %+v; the latest is %+v", tp, got, want, latest)
			}
		}
	}
}

func TestTopicConfigs(t *testing.T) {
	admin := kadm.NewClient(start(t, Options{}, fixture.Unpack(t, "logs")).client())
	all, err := admin.DescribeTopicConfigs(t.Context(), "compacted", "nothing")
	if err != nil || len(all) != 2 || !errors.Is(all[1].Err, kerr.UnknownTopicOrPartition) {
		t.Fatalf("%v, %v", all, err)
	}
	got := map[string]string{}
	for _, c := range all[0].Configs {
		got[c.Key] = c.MaybeValue() + " " + c.Source.String()
	}
	if got["cleanup.policy"] != "compact DYNAMIC_TOPIC_CONFIG" || got["message.timestamp.type"] != "CreateTime DEFAULT_CONFIG" {
		t.Errorf("configuration: %v", got)
	}
}

// TestGroupBeginsAtTheBrokersCommit also checks that the next member gets a new commit, and what the status shows.
func TestGroupBeginsAtTheBrokersCommit(t *testing.T) {
	s := start(t, Options{}, fixture.Unpack(t, "logs"))
	admin := kadm.NewClient(s.client())
	for _, want := range fixture.Lines[struct {
		Group, Partition, Metadata string
		Offset                     int64
	}](t, filepath.Join(fixture.Unpack(t, "truth"), "groups.jsonl")) {
		tp := teststore.ParsePartition(t, want.Partition)
		all, err := admin.FetchOffsets(t.Context(), want.Group)
		if got, _ := all.Lookup(tp.Topic, tp.Partition); err != nil || got.At != want.Offset || got.Metadata != want.Metadata {
			t.Errorf("got %+v, want %+v: %v", got, want, err)
		}
	}
	for next := map[int32]int64{0: 107, 1: 5}; next[0] < 750 || next[1] < 750; {
		member := s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("codec-none"), kgo.DisableAutoCommit())
		records := consume(t, member, int(min(500, 1500-next[0]-next[1])))
		for _, r := range records {
			if r.Offset != next[r.Partition] {
				t.Fatalf("partition %d: got offset %d, want %d", r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
		}
		dir := t.TempDir()
		err := errors.Join(member.CommitRecords(t.Context(), records...), s.WriteStatus(dir))
		file, _ := os.ReadFile(filepath.Join(dir, StatusFile))
		var st Status
		if err = errors.Join(err, json.Unmarshal(file, &st)); err != nil || len(st.Groups) != 1 || st.Groups[0].Members != 1 || st.Connections < 2 || st.SentBytes < 10_000 {
			t.Fatalf("%v: %s", err, file)
		}
		member.Close()
	}
}

func TestWritesAreRefused(t *testing.T) {
	s := start(t, Options{}, fixture.Unpack(t, "killed"))
	client := s.client()
	_, created := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "new")
	_, deleted := kadm.NewClient(client).DeleteTopic(t.Context(), "killed")
	for i, err := range []error{client.ProduceSync(t.Context(), &kgo.Record{Topic: "killed"}).FirstErr(), created, deleted} {
		if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("request %d: %v", i, err)
		}
	}
}

func TestLogin(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	fixture.WriteFile(t, file, []byte("a,n=a is no name\nana=se cret=\n"))
	users, err := sasl.ReadUsers(file)
	if err != nil {
		t.Fatal(err)
	}
	web, roots := httptest.NewTLSServer(nil), x509.NewCertPool() // for its certificate
	web.Close()
	roots.AddCert(web.Certificate())
	s := start(t, Options{Users: users, TLS: &tls.Config{Certificates: web.TLS.Certificates}}, fixture.Unpack(t, "logs"))
	secure := &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
	for _, c := range []struct {
		user, password string
		want           error
	}{{"ana", "se cret=", nil}, {"a,n", "a is no name", nil}, {"ana", "secret", kerr.SaslAuthenticationFailed}, {"bob", "se cret=", kerr.SaslAuthenticationFailed}} {
		auth := scram.Auth{User: c.user, Pass: c.password}
		for _, m := range []kasl.Mechanism{plain.Auth{User: c.user, Pass: c.password}.AsMechanism(), auth.AsSha256Mechanism(), auth.AsSha512Mechanism()} {
			client := s.client(kgo.DialTLSConfig(secure), kgo.SASL(m), kgo.ConsumeTopics("edge"))
			if err := client.Ping(t.Context()); !errors.Is(err, c.want) {
				t.Errorf("%s as %s: got %v, want %v", m.Name(), c.user, err, c.want)
			} else if err == nil {
				consume(t, client, 100)
			}
			client.Close()
		}
	}
	for message, request := range map[string][]byte{
		errNoLogin.message:  encodeRequest(fetchRequest("edge", 0)),
		"hasn't logged in":  announce(smallMessage+1, kmsg.SASLAuthenticate),
		"doesn't speak TLS": encodeRequest(&kmsg.MetadataRequest{}),
	} {
		w := s.dial()
		if !strings.Contains(message, "TLS") {
			w.Conn = tls.Client(w.Conn, secure)
		}
		w.send(request)
		w.checkClosed()
		s.awaitLog(message)
	}
	if strings.Contains(s.log.String(), "cret") {
		t.Errorf("the log has a password:\n%s", s.log.String())
	}
}
