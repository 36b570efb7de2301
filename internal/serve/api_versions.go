package serve

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
)

func (c *conn) apiVersions(req *kmsg.ApiVersionsRequest) kmsg.Response {
	if err := c.checkMeant(req); err != nil {
		return c.refuseAll(req, err)
	}
	resp := kmsg.NewPtrApiVersionsResponse()
	for _, key := range slices.Sorted(maps.Keys(apis)) {
		resp.ApiKeys = append(resp.ApiKeys, apis[key].versions())
	}
	resp.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: cluster.ServeKey, MinVersion: 1, MaxVersion: 1}}
	if c.writer != nil { // producers choose their protocol by this feature
		const name, level = "transaction.version", coordinator.EpochPerTransaction
		supported := kmsg.ApiVersionsResponseSupportedFeature{Name: name, MinVersion: level, MaxVersion: level}
		resp.SupportedFeatures = append(resp.SupportedFeatures, supported)
		resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: name, MinVersionLevel: level, MaxVersionLevel: level}}
		resp.FinalizedFeaturesEpoch = 0
	}
	return resp
}

func (a api) versions() kmsg.ApiVersionsResponseApiKey {
	return kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.least, MaxVersion: a.most}
}

// checkMeant returns an error if a client expects another cluster or node at this address (KIP-1242).
func (c *conn) checkMeant(req *kmsg.ApiVersionsRequest) error {
	id := c.source.Info().ClusterID
	if req.ClusterID == nil || *req.ClusterID == id && (req.NodeID < 0 || req.NodeID == nodeID) {
		return nil
	}
	return refuse(kerr.RebootstrapRequired, "the client expects node %d of the cluster %.40q, but this is node %d of %s",
		req.NodeID, *req.ClusterID, nodeID, id)
}

// refuseNewerClient answers an ApiVersions that is too new. The client asks again, with a version that the answer lists.
func (c *conn) refuseNewerClient() error {
	resp := &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code}
	resp.ApiKeys = append(resp.ApiKeys, apis[apiVersionsKey].versions())
	return c.write(c.encode(resp))
}
