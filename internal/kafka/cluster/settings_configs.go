package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errGroupsUnlisted is the reason why Settings.GroupConfigs may lack groups with Kafka 4.0.
var errGroupsUnlisted = errors.New("brokers before Kafka 4.1 don't list groups that have only a configuration: " +
	"it is saved once such a group has members or offsets")

// configVersions is like versions, but saves the round trip if no upgrade of the cluster could show more configurations.
func (c *Client) configVersions(ctx context.Context) (*kmsg.ApiVersionsResponse, error) {
	c.offered.mu.Lock()
	known := c.offered.versions
	c.offered.mu.Unlock()
	if maxVersion(known, kmsg.ListConfigResources) >= 1 {
		return known, nil
	}
	return c.versions(ctx)
}

// readGroupConfigs saves what it can read, even if it returns an error. The other groups keep their last values.
func (c *Client) readGroupConfigs(ctx context.Context, s *Settings) error {
	versions, err := c.configVersions(ctx)
	if err != nil {
		return err
	}
	// Groups have had configurations since Kafka 4.0, which has also added this feature.
	if !slices.ContainsFunc(versions.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == "group.version" }) &&
		maxVersion(versions, kmsg.ListConfigResources) < 1 {
		s.GroupConfigs = map[string]map[string]string{}
		return nil
	}
	names, unlisted := []string(nil), errGroupsUnlisted
	if maxVersion(versions, kmsg.ListConfigResources) >= 1 {
		names, unlisted = c.configResources(ctx, kmsg.ConfigResourceTypeGroupConfig)
	}
	var failed error
	if unlisted != nil {
		names, failed = c.Groups(ctx)
	}
	configs := map[string]map[string]string{}
	maps.Copy(configs, s.GroupConfigs)
	names = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(names, maps.Keys(configs)))))
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" }) // it can have offsets, but no configuration
	err = c.describeConfigs(ctx, c.anyBroker(), kmsg.ConfigResourceTypeGroupConfig, names, func(r *kmsg.DescribeConfigsResponseResource) {
		config, err := c.groupConfig(r)
		if failed = cmp.Or(failed, err); len(config) > 0 {
			configs[r.ResourceName] = config
		} else if err == nil {
			delete(configs, r.ResourceName)
		}
	})
	s.GroupConfigs = configs
	return cmp.Or(err, failed, unlisted)
}

// groupConfig returns the keys that were set for a group.
func (c *Client) groupConfig(r *kmsg.DescribeConfigsResponseResource) (map[string]string, error) {
	config, err := map[string]string{}, c.groupError(r.ErrorCode, "DescribeConfigs", r.ResourceName)
	for _, key := range r.Configs {
		switch {
		case key.Source != kmsg.ConfigSourceGroupConfig:
		case key.Value == nil:
			err = fmt.Errorf("the brokers hide the value of %s for group %q", key.Name, r.ResourceName)
		default:
			config[key.Name] = *key.Value
		}
	}
	return config, err
}

// readUnsavedConfigs finds the configurations that belong to the brokers, and not to their data.
func (c *Client) readUnsavedConfigs(ctx context.Context, s *Settings) error {
	versions, err := c.configVersions(ctx)
	if err != nil {
		return err
	}
	var found []string
	if maxVersion(versions, kmsg.ListConfigResources) >= 0 {
		names, err := c.configResources(ctx, kmsg.ConfigResourceTypeClientMetrics)
		if err != nil {
			return err
		}
		for _, name := range names {
			found = append(found, fmt.Sprintf("client metrics %q", name))
		}
	}
	const allBrokers = "" // what is set for one of them is like its server.properties
	var failed error
	err = c.describeConfigs(ctx, c.anyBroker(), kmsg.ConfigResourceTypeBroker, []string{allBrokers}, func(r *kmsg.DescribeConfigsResponseResource) {
		failed = cmp.Or(failed, c.clusterError(r.ErrorCode, "DescribeConfigs"))
		for _, key := range r.Configs {
			// A controller sets min.insync.replicas itself, and the copy of each topic has it.
			if key.Name != "min.insync.replicas" {
				found = append(found, "broker setting "+key.Name)
			}
		}
	})
	if err = cmp.Or(err, failed); err == nil {
		s.UnsavedConfigs = slices.Compact(slices.Sorted(slices.Values(found)))
	}
	return err
}

// configResources returns the names of the resources of a type that have a configuration (KIP-1142).
func (c *Client) configResources(ctx context.Context, typ kmsg.ConfigResourceType) (names []string, err error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(typ)}
	resp, err := req.RequestWith(ctx, c.anyBroker())
	if err != nil {
		return nil, c.explain(theCluster, err)
	}
	if resp.Version == 0 && typ != kmsg.ConfigResourceTypeClientMetrics { // an older broker, during an upgrade
		return nil, errGroupsUnlisted
	}
	for _, r := range resp.ConfigResources {
		names = append(names, r.Name)
	}
	return names, c.clusterError(resp.ErrorCode, "DescribeConfigs")
}

func (c *Client) describeConfigs(ctx context.Context, from kmsg.Requestor, typ kmsg.ConfigResourceType, names []string,
	found func(*kmsg.DescribeConfigsResponseResource),
) error {
	for names := range split(c, names, describedSize) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: typ, ResourceName: name})
		}
		resp, err := req.RequestWith(ctx, from)
		if err != nil {
			return c.explain(theCluster, err)
		}
		for i := range resp.Resources {
			found(&resp.Resources[i])
		}
	}
	return nil
}
