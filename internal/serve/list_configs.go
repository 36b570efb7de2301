package serve

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// listConfigResources lists what has a configuration: the topics and the broker.
func (c *conn) listConfigResources(req *kmsg.ListConfigResourcesRequest) kmsg.Response {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if req.Version == 0 { // it asks for subscriptions to clients' metrics
		return resp
	}
	types := distinct(req.ResourceTypes, itself)
	if len(types) == 0 {
		types = []int8{int8(kmsg.ConfigResourceTypeBroker), int8(kmsg.ConfigResourceTypeTopic)}
	}
	for _, typ := range types {
		add := func(name string) {
			resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: typ})
		}
		switch kmsg.ConfigResourceType(typ) {
		case kmsg.ConfigResourceTypeTopic:
			for _, t := range c.source.Catalog(true).Topics {
				add(t.Name)
			}
		case kmsg.ConfigResourceTypeBroker:
			add(strconv.Itoa(nodeID))
		case kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig:
		default:
			return c.refuseAll(req, refuse(kerr.UnsupportedVersion, "%d is not a type of resource", typ))
		}
	}
	return resp
}
