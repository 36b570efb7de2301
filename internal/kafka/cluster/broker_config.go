package cluster

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// BrokerConfig returns the configuration of one of the brokers that b knows, without the keys that have no value.
func (c *Client) BrokerConfig(ctx context.Context, b Broker) (map[string]string, error) {
	m, err := c.MetadataOf(ctx, b, []string{}) // a request must name the broker's ID, and a seed has none
	if err != nil {
		return nil, err
	}
	if controller, ok := m.Brokers[m.controller]; ok {
		b = controller
	}
	name := strconv.Itoa(int(b.ID))
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name}}
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, b, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, noResult(b, "broker "+name)
	}
	values := map[string]string{}
	for _, key := range resp.Resources[0].Configs {
		if key.Value != nil {
			values[key.Name] = *key.Value
		}
	}
	return values, c.clusterError(resp.Resources[0].ErrorCode, "DescribeConfigs")
}
