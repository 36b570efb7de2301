package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
)

// ask sends a request to a broker. It doesn't wait for one that is down.
func ask[Response kmsg.Response](ctx context.Context, c *Client, b Broker, req kmsg.Request) (resp Response, err error) {
	answer, err := c.direct(b).Request(ctx, req)
	if err != nil {
		return resp, c.explain(b.String(), err)
	}
	return answer.(Response), nil
}

// direct returns the way to one broker.
func (c *Client) direct(b Broker) kmsg.Requestor { return direct{c, c.pool.Broker(b.Address)} }

type direct struct {
	c      *Client
	broker *wire.Broker
}

// Request implements kmsg.Requestor. Some load balancers forget an idle connection silently, and reset it when it is
// used. That says nothing about the broker, so the request is repeated.
func (d direct) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if creates(req) { // after a repetition, "it exists" might be its own doing, so another request tries the connection
		if _, err := d.Request(ctx, wire.VersionsRequest()); err != nil {
			return nil, err
		}
	}
	resp, err := d.broker.Start(classify(req)).Wait(ctx)
	if isCutOff(err) && !creates(req) {
		resp, err = d.broker.Start(classify(req)).Wait(ctx)
	}
	if metadata, ok := resp.(*kmsg.MetadataResponse); ok && err == nil && metadata.ErrorCode != 0 {
		return nil, d.c.refuseMetadata(metadata.ErrorCode)
	}
	return resp, err
}

// refuseMetadata returns the error for the top-level code of an answer to Metadata. Such an answer has neither an ID nor topics,
// so it counts as no answer.
func (c *Client) refuseMetadata(code int16) error {
	err := &metadataError{kerr.ErrorForCode(code)}
	if errors.Is(err, ErrRebootstrap) { // an address may lead to another machine by now
		c.pool.Reconnect()
		c.peers.AskSeedsFirst()
	}
	return err
}

// isCutOff reports whether a connection was closed with a request in flight.
func isCutOff(err error) bool { return wire.IsHangUp(err) && !errors.Is(err, wire.ErrNotSent) }

func creates(req kmsg.Request) bool {
	if create, ok := req.(*kmsg.CreateTopicsRequest); ok {
		return !create.ValidateOnly
	}
	return req.Key() == kmsg.CreatePartitions.Int16()
}

// classify keeps the requests that wait for the controller or for replicas from holding up the quick ones.
func classify(req kmsg.Request) wire.Request {
	classified := wire.Request{Request: req, Kind: wire.Quick}
	switch kmsg.Key(req.Key()) { //nolint:exhaustive // all others are quick
	case kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.DeleteTopics, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.DeleteRecords, kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups:
		classified.Kind = wire.Admin
	}
	if limited, ok := req.(kmsg.TimeoutRequest); ok && classified.Kind == wire.Admin {
		classified.Wait = time.Duration(limited.Timeout()) * time.Millisecond
	}
	return classified
}

// anyBroker returns the way to whichever broker answers.
func (c *Client) anyBroker() kmsg.Requestor { return anyBroker{c} }

type anyBroker struct{ c *Client }

// Request implements kmsg.Requestor.
func (a anyBroker) Request(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
	isAnswer := func(err error) bool {
		return err == nil || errors.Is(err, ErrUnsupported) || errors.As(err, new(*wire.Rejection))
	}
	err = a.c.peers.Ask(ctx, isAnswer, func(b Broker) (err error) {
		resp, err = a.c.direct(b).Request(ctx, req)
		return err
	})
	return resp, err
}
