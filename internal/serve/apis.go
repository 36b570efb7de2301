package serve

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An api is a kind of request.
type api struct {
	key, least, most int16
	kind             apiKind
	// handle returns the response. It returns nil if it has sent one itself, or if the client expects none.
	handle func(*conn, kmsg.Request) kmsg.Response
}

type apiKind int

const (
	usual apiKind = iota
	// beforeLogin is for requests that a client may send before it has logged in.
	beforeLogin
	// listing is for requests that change nothing, and whose responses can be large. Only a few are built at a time.
	listing
)

func handler[Req kmsg.Request](least, most int16, kind apiKind, handle func(*conn, Req) kmsg.Response) api {
	var req Req
	return api{req.Key(), least, most, kind, func(c *conn, req kmsg.Request) kmsg.Response { return handle(c, req.(Req)) }}
}

const (
	produceKey     = int16(kmsg.Produce)
	apiVersionsKey = int16(kmsg.ApiVersions)
)

// apis has the requests that the server answers, by key.
var apis = map[int16]api{}

func init() {
	for _, a := range []api{
		handler(0, 5, beforeLogin, (*conn).apiVersions),
		handler(0, 1, beforeLogin, (*conn).saslHandshake),
		handler(0, 2, beforeLogin, (*conn).saslAuthenticate),

		handler(0, 13, listing, (*conn).metadata),
		handler(0, 0, listing, (*conn).describeTopicPartitions),
		handler(4, 18, usual, (*conn).fetch),
		handler(1, 11, usual, (*conn).listOffsets),
		handler(2, 4, usual, (*conn).offsetForLeaderEpoch),

		handler(0, 6, usual, (*conn).findCoordinator),
		handler(0, 9, usual, (*conn).joinGroup),
		handler(0, 5, usual, (*conn).syncGroup),
		handler(0, 4, usual, (*conn).heartbeat),
		handler(0, 5, usual, (*conn).leaveGroup),
		handler(2, 10, usual, (*conn).offsetCommit),
		handler(1, 10, listing, (*conn).offsetFetch),
		handler(0, 6, listing, (*conn).describeGroups),
		handler(0, 5, listing, (*conn).listGroups),
		handler(0, 1, usual, (*conn).consumerGroupHeartbeat),
		handler(0, 1, listing, (*conn).consumerGroupDescribe),

		handler(0, 4, listing, (*conn).describeConfigs),
		handler(0, 1, listing, (*conn).listConfigResources),
		handler(0, 0, usual, (*conn).listPartitionReassignments),
		handler(1, 5, listing, (*conn).describeLogDirs),
		handler(0, 2, usual, (*conn).describeCluster),
		handler(0, 3, usual, (*conn).describeACLs),
		handler(0, 3, usual, (*conn).createACLs),
		handler(0, 3, usual, (*conn).deleteACLs),
		handler(0, 1, usual, (*conn).describeClientQuotas),
		handler(0, 0, usual, (*conn).describeUserSCRAMCredentials),

		handler(0, 13, usual, (*conn).produce), // librdkafka compresses only if version 0 is listed
		handler(0, 5, usual, (*conn).initProducerID),
		handler(0, 5, usual, (*conn).addPartitionsToTxn),
		handler(0, 4, usual, (*conn).addOffsetsToTxn),
		handler(0, 6, usual, (*conn).txnOffsetCommit),
		handler(0, 5, usual, (*conn).endTxn),
		handler(0, 2, listing, (*conn).listTransactions),
		handler(0, 0, listing, (*conn).describeTransactions),
		handler(0, 0, usual, (*conn).describeProducers),

		handler(0, 7, usual, (*conn).createTopics),
		handler(0, 6, usual, (*conn).deleteTopics),
		handler(0, 3, usual, (*conn).createPartitions),
		handler(0, 2, usual, (*conn).deleteRecords),
		handler(0, 2, usual, (*conn).alterConfigs),
		handler(0, 1, usual, (*conn).incrementalAlterConfigs),
		handler(0, 3, usual, (*conn).deleteGroups),
		handler(0, 0, usual, (*conn).offsetDelete),
	} {
		apis[a.key] = a
	}
}

// answer answers a request. After an error, the connection must be closed.
func (c *conn) answer(b []byte) error {
	if c.login.bare {
		return c.answerBareLogin(b)
	}
	h, body, err := parseHeader(b)
	c.client.ID = h.clientID
	c.head = kbin.AppendInt32(append(c.head[:0], 0, 0, 0, 0), h.correlation)
	a := findAPI(h)
	unknown := errors.Is(err, errUnknownFormat)
	switch {
	case unknown && h.key == apiVersionsKey:
		return c.refuseNewerClient()
	case err != nil && !unknown:
		return err
	case a.kind != beforeLogin && !c.login.done:
		return errNoLogin
	case unknown:
		return c.refuseUnknown(h)
	}
	req, err := c.decode(h, body)
	if err != nil {
		return err
	}
	c.counted.requests[h.key].Add(1)
	if req.IsFlexible() && h.key != apiVersionsKey {
		c.head = append(c.head, 0) // no tags
	}
	if h.key != produceKey {
		c.late.await()
	}
	if c.late.isEmpty() { // else the lookout could send its byte within a late answer
		c.watch(req)
	}
	response, err := c.respond(a, req)
	c.working.Store(c.login.done)
	if err == nil {
		err = c.write(response)
	}
	return cmp.Or(err, c.login.failure, context.Cause(c.ctx))
}

// respond returns the encoded response to a request, which may be empty.
func (c *conn) respond(a api, req kmsg.Request) ([]byte, error) {
	var resp kmsg.Response
	if metadata, ok := req.(*kmsg.MetadataRequest); ok { // the only listing with an effect
		c.createUnknown(metadata)
	}
	if a.kind != listing {
		if resp = a.handle(c, req); resp == nil || c.ctx.Err() != nil {
			return nil, context.Cause(c.ctx)
		}
	}
	return build(c, func() ([]byte, int) {
		resp := resp
		if a.kind == listing && c.listing.await(c.ctx) {
			defer c.listing.end()
			resp = a.handle(c, req)
		}
		if c.ctx.Err() != nil { // the response may be incomplete
			return nil, 0
		}
		resp.SetVersion(req.GetVersion())
		b := c.encode(resp)
		return b, cap(b)
	})
}

func (c *conn) encode(resp kmsg.Response) []byte { return c.encodeAfter(c.head, resp) }

func (c *conn) encodeAfter(head []byte, resp kmsg.Response) []byte {
	b := resp.AppendTo(append(make([]byte, 0, 128), head...))
	if b == nil { // the response repeats that string; a broker closes the connection for it, too
		c.cancel(fmt.Errorf("%w: a string has more than 32,767 bytes", errMalformed))
		return nil
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

// text returns a string of the protocol, or "" for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// distinct leaves out repeated elements. Otherwise a small request could ask for a huge response.
func distinct[E any, K comparable](all []E, key func(E) K) []E {
	seen := map[K]bool{}
	return slices.DeleteFunc(slices.Clone(all), func(e E) bool {
		k := key(e)
		repeated := seen[k]
		seen[k] = true
		return repeated
	})
}

func itself[E any](e E) E { return e }

// passes reports whether a value passes a filter of names, which is empty for all.
func passes(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(name string) bool { return strings.EqualFold(name, value) })
}
