package serve

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/config"
)

var configSources = map[config.Source]kmsg.ConfigSource{
	config.SourceTopic: kmsg.ConfigSourceDynamicTopicConfig, config.SourceStore: kmsg.ConfigSourceStaticBrokerConfig,
	config.SourceDefault: kmsg.ConfigSourceDefaultConfig,
}

func (c *conn) describeConfigs(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	resource := func(r kmsg.DescribeConfigsRequestResource) [2]any { return [2]any{r.ResourceType, r.ResourceName} }
	for _, want := range whileWanted(c, distinct(req.Resources, resource)) {
		values, err := c.configOf(&want)
		described := kmsg.DescribeConfigsResponseResource{ResourceType: want.ResourceType, ResourceName: want.ResourceName, ErrorCode: c.code(err)}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if len(want.ConfigNames) > 0 && !slices.Contains(want.ConfigNames, name) {
				continue
			}
			key := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: new(values[name].Value), Source: configSources[values[name].Source]}
			key.ConfigType, key.ReadOnly = configType(name, *key.Value), c.writer == nil || want.ResourceType != kmsg.ConfigResourceTypeTopic
			if key.IsDefault = key.Source == kmsg.ConfigSourceDefaultConfig; req.IncludeSynonyms {
				synonym := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: name, Value: key.Value, Source: key.Source}
				if key.Source != kmsg.ConfigSourceDynamicTopicConfig {
					synonym.Name = cmp.Or(serverKeyFor(name), name)
				}
				key.ConfigSynonyms = append(key.ConfigSynonyms, synonym)
			}
			described.Configs = append(described.Configs, key)
		}
		resp.Resources = append(resp.Resources, described)
	}
	return resp
}

// withInertKeys adds the keys that a broker lists for a topic, although they have no effect in klogfs.
func withInertKeys(values map[string]config.Value) map[string]config.Value {
	for _, key := range config.InertKeys {
		if _, set := values[key.Name]; !set {
			values[key.Name] = config.Value{Value: key.Default, Source: config.SourceDefault}
		}
	}
	return values
}

// serverKeyFor is like config.ServerKeyFor, but also knows those keys.
func serverKeyFor(topicKey string) string {
	if inert := config.FindInertKey(topicKey); inert != nil {
		return inert.ServerKey
	}
	return config.ServerKeyFor(topicKey)
}

// intKeys are the numbers of a topic's configuration that have 32 bits in Kafka.
var intKeys = []string{
	"compression.gzip.level", "compression.lz4.level", "compression.zstd.level", "index.interval.bytes", "max.message.bytes", "min.insync.replicas",
	"max.decompressed.message.bytes", "segment.bytes", "segment.index.bytes",
}

// configType returns the type of a key, by which web interfaces choose how to show and edit its value.
func configType(key, value string) kmsg.ConfigType {
	_, notInteger := strconv.ParseInt(value, 10, 64)
	switch {
	case key == policyKey, key == config.ConsumerAssignors, strings.HasSuffix(key, ".throttled.replicas"):
		return kmsg.ConfigTypeList
	case key == "min.cleanable.dirty.ratio":
		return kmsg.ConfigTypeDouble
	case slices.Contains(intKeys, key):
		return kmsg.ConfigTypeInt
	case value == "true" || value == "false":
		return kmsg.ConfigTypeBoolean
	case notInteger == nil:
		return kmsg.ConfigTypeLong
	}
	return kmsg.ConfigTypeString
}

func (c *conn) configOf(want *kmsg.DescribeConfigsRequestResource) (map[string]config.Value, error) {
	switch ofBroker := want.ResourceType == kmsg.ConfigResourceTypeBroker; {
	case want.ResourceType == kmsg.ConfigResourceTypeTopic:
		if t := c.source.Catalog(false).ByName[want.ResourceName]; t != nil {
			return withInertKeys(c.source.TopicConfig(t)), nil
		}
		return nil, kerr.UnknownTopicOrPartition
	case ofBroker && want.ResourceName == "": // what was set for all brokers while they ran
		return nil, nil
	case ofBroker && want.ResourceName == strconv.Itoa(nodeID) && slices.Contains(want.ConfigNames, cluster.ServeKey):
		served, err := json.Marshal(c.served())
		return map[string]config.Value{cluster.ServeKey: {Value: string(served), Source: config.SourceStore}}, err
	case ofBroker && want.ResourceName == strconv.Itoa(nodeID):
		return c.brokerConfig(c.Address()), nil
	}
	return nil, kerr.InvalidRequest
}

// brokerConfig describes the server in a broker's terms. Web interfaces read that to learn what they can offer.
func (s *Server) brokerConfig(advertised string) map[string]config.Value {
	values := map[string]config.Value{}
	for key, value := range map[string]any{
		"node.id": nodeID, "broker.id": nodeID, "advertised.listeners": s.Protocol() + "://" + advertised,
		"log.dirs": strings.Join(s.source.Info().LogDirs, ","), config.AutoCreateTopics: false, "delete.topic.enable": s.writer != nil && s.AllowDelete,
		"default.replication.factor": 1, "offsets.topic.replication.factor": 1, "group.initial.rebalance.delay.ms": 0,
		"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
		"max.connections": s.Connections, "socket.request.max.bytes": s.RequestBytes, "queued.max.request.bytes": s.Memory,
		"connections.max.idle.ms": s.Idle.Milliseconds(), "fetch.max.bytes": mostFetched, "offset.metadata.max.bytes": mostMetadata,
	} {
		values[key] = config.Value{Value: fmt.Sprint(value), Source: config.SourceStore}
	}
	if s.writer == nil {
		return values
	}
	server := s.writer.TopicDefaults()
	add := func(key string, v config.Value) {
		if key != "" && v.Value != "" {
			values[key] = v
		}
	}
	for key, v := range config.Effective(server, nil) {
		add(config.ServerKeyFor(key), v)
	}
	for _, key := range config.ServerKeys() {
		if _, given := server[key]; given {
			add(key, config.Value{Value: server[key], Source: config.SourceStore})
		} else {
			add(key, config.Value{Value: server.Get(key), Source: config.SourceDefault})
		}
	}
	return values
}

// Address returns the address that the clients of the first listener are told.
func (o *Options) Address() string { return o.Listeners[0].Address() }

// Protocol returns the security.protocol that clients need.
func (o *Options) Protocol() string {
	protocol := "PLAINTEXT"
	if o.TLS != nil {
		protocol = "SSL"
	}
	if o.Users != nil {
		protocol = "SASL_" + protocol
	}
	return protocol
}

// The server has no ACLs, quotas or stored users. MirrorMaker and klogfs mirror ask for them.

const noACLs = "klogfs has no ACLs"

func (*conn) describeACLs(*kmsg.DescribeACLsRequest) kmsg.Response {
	return &kmsg.DescribeACLsResponse{ErrorCode: kerr.SecurityDisabled.Code, ErrorMessage: new(noACLs)}
}

func (*conn) createACLs(req *kmsg.CreateACLsRequest) kmsg.Response {
	refused := []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.SecurityDisabled.Code, ErrorMessage: new(noACLs)}}
	return &kmsg.CreateACLsResponse{Results: slices.Repeat(refused, len(req.Creations))}
}

func (*conn) deleteACLs(req *kmsg.DeleteACLsRequest) kmsg.Response {
	refused := []kmsg.DeleteACLsResponseResult{{ErrorCode: kerr.SecurityDisabled.Code, ErrorMessage: new(noACLs)}}
	return &kmsg.DeleteACLsResponse{Results: slices.Repeat(refused, len(req.Filters))}
}

func (*conn) describeClientQuotas(*kmsg.DescribeClientQuotasRequest) kmsg.Response {
	return &kmsg.DescribeClientQuotasResponse{Entries: []kmsg.DescribeClientQuotasResponseEntry{}}
}

func (*conn) describeUserSCRAMCredentials(req *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	for _, user := range req.Users {
		resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user.Name, ErrorCode: kerr.ResourceNotFound.Code})
	}
	return resp
}
