package serve

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/rejection"
)

// leftOut answers the requests and versions that apis lacks. ApiVersions doesn't list them, so most clients never send them.
var leftOut = api{kind: listing, handle: func(c *conn, req kmsg.Request) kmsg.Response {
	return c.refuseAll(req, whyLeftOut(req.Key(), req.GetVersion()))
}}

// findAPI returns the api that answers a request.
func findAPI(h header) api {
	a, ok := apis[h.key]
	if !ok || h.version < a.least || h.version > a.most {
		return leftOut
	}
	return a
}

func whyLeftOut(key, version int16) error {
	name := kmsg.NameForKey(key)
	if a, ok := apis[key]; ok {
		return refuse(kerr.UnsupportedVersion, "klogfs doesn't have version %d of %s, only %d to %d", version, name, a.least, a.most)
	}
	code := kerr.UnsupportedVersion
	advice := ""
	switch kmsg.Key(key) {
	case kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken:
		code = kerr.DelegationTokenAuthDisabled
	case kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareAcknowledge:
		advice = ": use a consumer group instead of a share group"
	case kmsg.StreamsGroupHeartbeat:
		advice = ": set group.protocol=classic"
	default:
	}
	if kmsg.RequestForKey(key) == nil {
		name = fmt.Sprint("with the key ", key)
	}
	return refuse(code, "klogfs doesn't have the request %s%s", name, advice)
}

// refuseAll logs an error, and returns a response that has it for everything that a request asks.
func (c *conn) refuseAll(req kmsg.Request, err error) kmsg.Response {
	code, message := c.outcome(req, err)
	return rejection.Of(req, code, *message)
}

// refuseUnknown answers a request whose format is unknown, and so that of its response. The answer is only an error
// code. Where a response begins with its code, a client can read that. Anywhere else the answer is too short, so no
// client takes it for success, and the other requests on the connection go on.
func (c *conn) refuseUnknown(h header) error {
	c.logRefusal(h.key, kerr.UnsupportedVersion.Code, whyLeftOut(h.key, h.version))
	return c.write(kbin.AppendBytes(nil, kbin.AppendInt16(kbin.AppendInt32(nil, h.correlation), kerr.UnsupportedVersion.Code)))
}
