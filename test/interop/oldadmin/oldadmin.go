// Package oldadmin administers a cluster with the request versions that Apache Kafka 4 has removed
// (KIP-896). Tests point it at a broker whose controller does not serve these versions.
package oldadmin

import (
	"fmt"
	"slices"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Client sends all its requests to one broker.
type Client struct {
	T     *testing.T
	Addr  string
	Login []kgo.Opt
}

// Ask sends a request in the version that is set on it, which is 0 by default.
func Ask[R kmsg.Response](c Client, req kmsg.Request) R {
	c.T.Helper()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(req.Key(), req.GetVersion())
	client := kit.Client(c.T, c.Addr, append(slices.Clone(c.Login), kgo.MaxVersions(versions))...)
	defer client.Close()
	resp, err := client.SeedBrokers()[0].Request(kit.Context(c.T), req)
	kit.Must(c.T, err)
	return resp.(R)
}

func (c Client) want(what string, code int16, want error) {
	c.T.Helper()
	if got := kerr.ErrorForCode(code); got != want {
		c.T.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// CheckTopics creates, describes and deletes topics.
func (c Client) CheckTopics() {
	for version := range int16(2) {
		name := fmt.Sprint("of-version-", version)
		create := &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: name, NumPartitions: 1, ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("7654321")}},
		}}}
		for _, want := range []error{nil, kerr.TopicAlreadyExists} {
			c.want("create "+name, Ask[*kmsg.CreateTopicsResponse](c, create).Topics[0].ErrorCode, want)
		}
		describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{"retention.ms"}},
		}}
		kit.Until(c.T, "the topic has its setting", func() bool {
			configs := Ask[*kmsg.DescribeConfigsResponse](c, describe).Resources[0].Configs
			return len(configs) == 1 && *configs[0].Value == "7654321"
		})
		remove := &kmsg.DeleteTopicsRequest{TimeoutMillis: 30_000, TopicNames: []string{name}}
		for _, want := range []error{nil, kerr.UnknownTopicOrPartition} {
			c.want("delete "+name, Ask[*kmsg.DeleteTopicsResponse](c, remove).Topics[0].ErrorCode, want)
		}
	}
}

// NewACL returns a request for an ACL. Its pattern is a prefix, or literal in version 0.
func NewACL(version int16) *kmsg.CreateACLsRequest {
	return &kmsg.CreateACLsRequest{Version: version, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "guarded", ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal: "User:old", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

// CheckACLs checks that version 0 creates, lists and deletes literal patterns, and spares prefixes.
func (c Client) CheckACLs() {
	const topic, anyOperation, anyPermission = kmsg.ACLResourceTypeTopic, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	await := func(version int16, patterns int) {
		describe := &kmsg.DescribeACLsRequest{
			Version: version, ResourceType: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Principal: new("User:old"), Operation: anyOperation, PermissionType: anyPermission,
		}
		kit.Until(c.T, fmt.Sprintf("version %d lists %d patterns", version, patterns), func() bool {
			return len(Ask[*kmsg.DescribeACLsResponse](c, describe).Resources) == patterns
		})
	}
	for version := range int16(2) {
		c.want("create an ACL", Ask[*kmsg.CreateACLsResponse](c, NewACL(version)).Results[0].ErrorCode, nil)
	}
	await(1, 2)
	await(0, 1)
	remove := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{
		{ResourceType: topic, Principal: new("User:old"), Operation: anyOperation, PermissionType: anyPermission},
	}}
	c.want("delete ACLs", Ask[*kmsg.DeleteACLsResponse](c, remove).Results[0].ErrorCode, nil)
	await(0, 0)
	await(1, 1)
}

// CheckTokens creates, renews, lists and ends a delegation token of the user who has logged in.
func (c Client) CheckTokens(user string) {
	await := func(tokens int) {
		kit.Until(c.T, fmt.Sprintf("the broker lists %d tokens", tokens), func() bool {
			return len(Ask[*kmsg.DescribeDelegationTokenResponse](c, &kmsg.DescribeDelegationTokenRequest{}).TokenDetails) == tokens
		})
	}
	token := Ask[*kmsg.CreateDelegationTokenResponse](c, &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1})
	c.want("create a token", token.ErrorCode, nil)
	if token.PrincipalName != user {
		c.T.Errorf("the token belongs to %q, want %q", token.PrincipalName, user)
	}
	await(1)
	renew := &kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: 3_600_000}
	// Apache Kafka's controller may find a new token only after a moment.
	kit.Eventually(c.T, func() error { return kerr.ErrorForCode(Ask[*kmsg.RenewDelegationTokenResponse](c, renew).ErrorCode) })
	expire := &kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1}
	c.want("end the token", Ask[*kmsg.ExpireDelegationTokenResponse](c, expire).ErrorCode, nil)
	await(0)
}
