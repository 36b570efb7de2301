package promises

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// server is a running klogfs serve.
type server struct {
	*process
	address string
	admin   *kadm.Client
	// broker sends a request as it is, and doesn't repeat it after an error code.
	broker *kgo.Broker
}

var announcement = regexp.MustCompile(`klogfs: serving on (127\.0\.0\.1:\d+) `)

// serve runs klogfs serve in dir with some flags and directories, on a free port.
func (p program) serve(t *testing.T, dir, arguments string) *server {
	t.Helper()
	s := &server{process: p.start(t, dir, "klogfs serve --listen 127.0.0.1:0 "+arguments)}
	s.until(func() error {
		match := announcement.FindStringSubmatch(s.log.String())
		if match == nil {
			return errors.New("klogfs serve hasn't printed its address")
		}
		s.address = match[1]
		return nil
	})
	client := s.client()
	s.admin = kadm.NewClient(client)
	s.broker = client.SeedBrokers()[0]
	return s
}

// client returns a client whose requests stay the same if klogfs learns newer versions.
func (s *server) client(opts ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.address), kgo.MaxVersions(kversion.V2_8_0()))...)
	check(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// commit commits an offset in partition 0 of a topic.
func (s *server) commit(group, topic string, offset int64, metadata string) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: metadata})
	check(s.t, s.admin.CommitAllOffsets(s.t.Context(), group, offsets))
}

// commits has the offsets of a group with their metadata, such as "7 note", by the names of the partitions.
type commits map[string]string

// stableCommits returns the commits of a group, or kerr.UnstableOffsetCommit while a transaction may change them.
func (s *server) stableCommits(group string) (commits, error) {
	s.t.Helper()
	req := &kmsg.OffsetFetchRequest{Group: group, RequireStable: true}
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	all := commits{}
	code := resp.ErrorCode
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			code = cmp.Or(code, p.ErrorCode)
			text := fmt.Sprint(p.Offset)
			if p.Metadata != nil && *p.Metadata != "" {
				text += " " + *p.Metadata
			}
			all[fmt.Sprintf("%s-%d", topic.Topic, p.Partition)] = text
		}
	}
	return all, kerr.ErrorForCode(code)
}

// awaitCommits returns the commits of a group once no transaction can change them.
func (s *server) awaitCommits(group string) (all commits) {
	s.t.Helper()
	s.until(func() (err error) {
		all, err = s.stableCommits(group)
		return err
	})
	return all
}
