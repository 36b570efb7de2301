package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
)

// ServeKey names the feature by which klogfs serve is recognized. It is also a key of its broker's configuration, whose
// value is its state as JSON. So that needs no other port, and has the same login.
const ServeKey = "klogfs.serve"

// ServeState returns the state of a broker that is klogfs serve. For a real broker, it returns nil.
func (c *Client) ServeState(ctx context.Context, b Broker) ([]byte, error) {
	versions, err := ask[*kmsg.ApiVersionsResponse](ctx, c, b, wire.VersionsRequest())
	if err != nil || !slices.ContainsFunc(versions.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == ServeKey }) {
		return nil, err
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(b.ID)), ConfigNames: []string{ServeKey}},
	}
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, b, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 || len(resp.Resources[0].Configs) != 1 {
		return nil, fmt.Errorf("%s didn't answer for %s", b, ServeKey)
	}
	return []byte(text(resp.Resources[0].Configs[0].Value)), nil
}
