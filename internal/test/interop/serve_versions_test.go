package interop

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newestVersions returns the newest version of each request that a server lists.
func (c *kafkaClient) newestVersions() map[int16]int16 {
	c.t.Helper()
	client := c.connect()
	newest := map[int16]int16{}
	retry(c.t, func(ctx context.Context) error {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName = "test"
		req.ClientSoftwareVersion = "1"
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		for _, listed := range resp.ApiKeys {
			newest[listed.ApiKey] = listed.MaxVersion
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return newest
}

// checkNoneIsBehind checks that the broker has no newer version of any request that klogfs has.
func (r *restored) checkNoneIsBehind(ours map[int16]int16) {
	r.t.Helper()
	theirs := r.newestVersions()
	for key, version := range ours {
		if version < theirs[key] {
			r.t.Errorf("%s ends at version %d, but the broker has %d", kmsg.NameForKey(key), version, theirs[key])
		}
	}
}

// checkRepeatedEnd checks that a producer that has missed klogfs's answer to its EndTxn gets the same one from the broker.
func (r *restored) checkRepeatedEnd(after kadm.DescribedTransaction, commit bool) {
	r.t.Helper()
	client := r.connect()
	retry(r.t, func(ctx context.Context) error {
		req := &kmsg.EndTxnRequest{TransactionalID: after.TxnID, ProducerID: after.ProducerID, ProducerEpoch: after.ProducerEpoch - 1, Commit: commit}
		resp, err := req.RequestWith(ctx, client)
		if err != nil || resp.Version < 5 { // an older broker doesn't have protocol 2
			return err
		}
		if resp.ErrorCode == 0 && (resp.ProducerID != after.ProducerID || resp.ProducerEpoch != after.ProducerEpoch) {
			r.t.Errorf("%s gets the producer %d with epoch %d, want %+v", after.TxnID, resp.ProducerID, resp.ProducerEpoch, after)
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}
