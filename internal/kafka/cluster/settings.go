package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Settings is what a cluster knows besides its topics. A field is nil if it has never been read.
type Settings struct {
	// Features has the finalized level of each feature, such as metadata.version.
	Features map[string]int16 `json:"features"`
	ACLs     []ACL            `json:"acls"`
	Quotas   []Quota          `json:"quotas"`
	// SCRAMUsers has the users without their credentials, which brokers never send.
	SCRAMUsers []SCRAMUser `json:"scramUsers"`
	// GroupConfigs has the keys that were set for groups, by the name of the group.
	GroupConfigs map[string]map[string]string `json:"groupConfigs"`
	// UnsavedConfigs describes the dynamic defaults of the brokers, and the subscriptions to client metrics, without their values.
	UnsavedConfigs []string `json:"unsavedConfigs,omitempty"`
	// LacksAuthorizer is set if the cluster can have no ACLs.
	LacksAuthorizer bool `json:"-"`
}

// Quota limits some clients.
type Quota struct {
	// Entity has a name for user, client-id or ip. Nil means the default.
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}

// SCRAMUser is a user who can log in with a SCRAM mechanism. That is a number if klogfs doesn't know its name.
type SCRAMUser struct {
	Name       string `json:"name"`
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

// NewSCRAMUser returns a user whose mechanism has a number of Kafka's protocol.
func NewSCRAMUser(name string, mechanism int8, iterations int32) SCRAMUser {
	return SCRAMUser{name, scramMechanisms.name(mechanism), iterations}
}

// Code returns the number that Kafka's protocol has for the mechanism.
func (u *SCRAMUser) Code() (int8, error) { return scramMechanisms.code(u.Mechanism) }

// ReadSettings updates settings. A field that can't be read keeps its value, and gets an error in failed under its
// name in JSON. Fields that already have one aren't read.
func (c *Client) ReadSettings(ctx context.Context, s *Settings, failed map[string]error) {
	readers := map[string]func(context.Context, *Settings) error{
		"features": c.readFeatures, "acls": c.readACLs, "quotas": c.readQuotas, "scramUsers": c.readSCRAMUsers,
		"groupConfigs": c.readGroupConfigs, "unsavedConfigs": c.readUnsavedConfigs,
	}
	for name, err := range failed {
		if err != nil {
			delete(readers, name)
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for name, read := range readers {
		wg.Go(func() {
			err := read(ctx, s) // each has its own fields
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[name] = err
			}
		})
	}
	wg.Wait()
}

func (c *Client) readFeatures(ctx context.Context, s *Settings) error {
	resp, err := c.versions(ctx)
	if err != nil {
		return err
	}
	s.Features = map[string]int16{}
	for _, f := range resp.FinalizedFeatures {
		s.Features[f.Name] = f.MaxVersionLevel
	}
	return nil
}

func (c *Client) readACLs(ctx context.Context, s *Settings) error {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c.anyBroker())
	if err != nil {
		return c.explain(theCluster, err)
	}
	if err := c.clusterError(resp.ErrorCode, "Describe"); err != nil && resp.ErrorCode != kerr.SecurityDisabled.Code {
		return err
	}
	s.LacksAuthorizer = resp.ErrorCode == kerr.SecurityDisabled.Code
	var acls []ACL
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			acl := ACL{ResourceName: r.ResourceName, Principal: a.Principal, Host: a.Host}
			acl.SetCodes(int8(r.ResourceType), int8(r.ResourcePatternType), int8(a.Operation), int8(a.PermissionType))
			acls = append(acls, acl)
		}
	}
	return setSorted(&s.ACLs, acls)
}

func (c *Client) readQuotas(ctx context.Context, s *Settings) error {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c.anyBroker())
	if err != nil {
		return c.explain(theCluster, err)
	}
	if err := c.clusterError(resp.ErrorCode, "DescribeConfigs"); err != nil {
		return err
	}
	var quotas []Quota
	for _, e := range resp.Entries {
		q := Quota{map[string]*string{}, map[string]float64{}}
		for _, part := range e.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, v := range e.Values {
			q.Values[v.Key] = v.Value
		}
		quotas = append(quotas, q)
	}
	return setSorted(&s.Quotas, quotas)
}

func (c *Client) readSCRAMUsers(ctx context.Context, s *Settings) error {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	// An empty list means all users, as null does. But a broker never answers if it denies a request with null.
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{}
	resp, err := req.RequestWith(ctx, c.anyBroker())
	if err != nil {
		return c.explain(theCluster, err)
	}
	if err := c.clusterError(resp.ErrorCode, "Describe"); err != nil {
		return err
	}
	var users []SCRAMUser
	for _, r := range resp.Results {
		if err := codeError(r.ErrorCode); err != nil && !errors.Is(err, kerr.ResourceNotFound) { // it was just deleted
			return fmt.Errorf("user %q: %w", r.User, err)
		}
		for _, info := range r.CredentialInfos {
			users = append(users, NewSCRAMUser(r.User, info.Mechanism, info.Iterations))
		}
	}
	return setSorted(&s.SCRAMUsers, users)
}

// setSorted sets a field to a list in the order of its JSON, so that all brokers give the same result.
func setSorted[T any](field *[]T, list []T) error {
	byKey, keys := make(map[string]T, len(list)), make([]string, len(list))
	for i, element := range list {
		key, err := json.Marshal(element)
		if err != nil {
			return err
		}
		byKey[string(key)], keys[i] = element, string(key)
	}
	slices.Sort(keys)
	*field = make([]T, len(keys))
	for i, key := range keys {
		(*field)[i] = byKey[key]
	}
	return nil
}
