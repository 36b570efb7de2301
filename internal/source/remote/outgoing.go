package remote

import (
	"context"
	"errors"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// outgoing is a batch that isn't confirmed yet.
type outgoing struct {
	batch.Header
	bytes   []byte
	request *request
	// continued is set if it is a part of one of the request's batches, and not the last.
	continued bool

	// These are set when it is sent. result is valid once answered is closed.
	expiresFrom int64
	sending     cluster.Sending
	answered    chan struct{}
	result      cluster.Produced
}

func newOutgoing(r *request, b []byte) *outgoing {
	h, _ := batch.ParseHeader(b) // klogfs has encoded or checked it
	return &outgoing{Header: h, bytes: b, request: r}
}

// outgoingOf returns the batches of a request. It splits those that are too large for max.request.size.
func (p *Partition) outgoingOf(ctx context.Context, r *request) ([]*outgoing, error) {
	var batches []*outgoing
	for _, b := range r.batches {
		batches = append(batches, newOutgoing(r, b))
	}
	most := p.s.client.MaxBatchBytes(p.tp.Topic)
	for i := 0; i < len(batches); {
		if len(batches[i].bytes) <= most || batches[i].Count == 1 {
			i++
			continue
		}
		halves, err := p.halve(ctx, batches[i])
		if err != nil {
			return nil, err
		}
		batches = slices.Replace(batches, i, i+1, halves...)
	}
	return batches, nil
}

// halve returns the records of a batch in two.
func (p *Partition) halve(ctx context.Context, whole *outgoing) ([]*outgoing, error) {
	rebuilt, err := p.rebuild(ctx, [][]byte{whole.bytes}, whole.Attributes.Codec(), int(whole.Count+1)/2)
	if err != nil {
		return nil, err
	}
	first := newOutgoing(whole.request, rebuilt[0])
	first.continued = true
	second := newOutgoing(whole.request, rebuilt[1])
	second.continued = whole.continued
	return []*outgoing{first, second}, nil
}

// rebuild returns the records of some batches in new ones, with at most so many records each.
func (p *Partition) rebuild(ctx context.Context, old [][]byte, codec batch.Codec, records int) (batches [][]byte, err error) {
	opts := batch.BuilderOptions{Codec: codec}
	if c := p.topic.settings(); c.Compression == codec {
		opts.Level = c.CompressionLevel
	}
	d := p.s.newDecoding(ctx)
	defer d.Release()
	var builder batch.Builder
	var r batch.Record
	var headers []batch.RecordHeader
	count := 0
	finish := func() error {
		b, err := builder.Finish()
		batches = append(batches, b)
		count = 0
		return err
	}
	for _, b := range old {
		for err = d.Decoder.Decode(b, &d.Records); err == nil && d.Records.Next(&r); {
			if count == 0 {
				builder.Begin(nil, opts)
			}
			headers = r.AppendHeaders(headers[:0])
			builder.Append(r.Timestamp, r.Key, r.Value, headers)
			count++
			if count == records {
				err = finish()
			}
		}
		err = errors.Join(err, d.Records.Err())
		if err != nil {
			return nil, err
		}
	}
	if count > 0 {
		err = finish()
	}
	return batches, err
}
