package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An answer is a response, or the error of its request.
type answer struct {
	resp kmsg.Response
	err  error
}

// pipeline sends requests of one kind on one connection, in their order and without waiting for the answers in between.
// It repeats none of them: a producer must know that a batch may have been stored.
func (p *pool) pipeline(ctx context.Context, address string, requests []kmsg.Request) ([]answer, error) {
	l := lineFor(address, kmsg.Key(requests[0].Key()))
	client := p.take(l)
	if client == nil {
		var err error
		if client, err = p.newClient(address); err != nil {
			return nil, err
		}
	}
	answers, broker := make([]answer, len(requests)), client.SeedBrokers()[0]
	var wg sync.WaitGroup
	for i, req := range requests {
		encoded := make(chan struct{})
		signal := sync.OnceFunc(func() { close(encoded) })
		wg.Go(func() {
			defer signal()
			answers[i].resp, answers[i].err = broker.Request(ctx, signaling{req, signal})
		})
		<-encoded
	}
	wg.Wait()
	failed := slices.ContainsFunc(answers, func(a answer) bool { return a.err != nil })
	p.put(l, client, failed && ctx.Err() == nil)
	return answers, nil
}

// signaling is a request that tells when franz-go encodes it. From then on, no other one can overtake it.
type signaling struct {
	kmsg.Request
	signal func()
}

// AppendTo implements kmsg.Request.
func (r signaling) AppendTo(b []byte) []byte {
	r.signal()
	return r.Request.AppendTo(b)
}
