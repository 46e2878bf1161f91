package growth

import (
	"strings"

	"gregor/internal/base/health"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func adminRequests() map[string]request {
	first := []int32{0}
	return map[string]request{
		"ApiVersions": always(&kmsg.ApiVersionsRequest{
			ClientSoftwareName: "test", ClientSoftwareVersion: "1", NodeID: -1,
		}),
		"Metadata":                always(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(small)}}}),
		"Metadata of all topics":  always(&kmsg.MetadataRequest{}),
		"DescribeTopicPartitions": always(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 1}),
		"DescribeCluster": always(&kmsg.DescribeClusterRequest{
			EndpointType: 1, IncludeClusterAuthorizedOperations: true,
		}),
		"DescribeCluster with problems": describeProblems,
		"DescribeLogDirs": always(&kmsg.DescribeLogDirsRequest{
			Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: long, Partitions: first}},
		}),
		"ListConfigResources of groups": always(&kmsg.ListConfigResourcesRequest{
			ResourceTypes: []int8{int8(kmsg.ConfigResourceTypeGroupConfig)},
		}),
		"ListPartitionReassignments": always(&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMs}),
		"ElectLeaders": always(&kmsg.ElectLeadersRequest{
			TimeoutMillis: timeoutMs, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: wide, Partitions: first}},
		}),
		"AlterPartitionReassignments":    reassign,
		"AlterConfigs of a topic":        alterConfig(kmsg.ConfigResourceTypeTopic, small, "retention.ms"),
		"AlterConfigs of a group":        alterConfig(kmsg.ConfigResourceTypeGroupConfig, "group", "consumer.session.timeout.ms"),
		"AlterConfigs of client metrics": alterConfig(kmsg.ConfigResourceTypeClientMetrics, "all", "interval.ms"),
		"CreateAcls, DeleteAcls":         changeACL,
		"AlterClientQuotas": func(b *broker) func() {
			return b.repeat(setQuotas(1e9, "bob"), setQuotas(2e9, "bob"))
		},
		"DescribeClientQuotas of a user":           describeQuota(true),
		"DescribeClientQuotas of a user's clients": describeQuota(false),
		"AlterUserScramCredentials":                always(setPasswords("bob")),
		"DescribeUserScramCredentials":             describeUser,
		"Telemetry: subscribe, push":               pushTelemetry,
		"a connection with a login":                func(b *broker) func() { return func() { b.login("ann").Net.Close() } },
		"a delegation token's life":                delegationToken,
		"CreateTopics, CreatePartitions":           createAndGrow,
		"CreateTopics, DeleteTopics":               createAndDelete,
		"DescribeAcls": always(&kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: new(small), ResourcePatternType: kmsg.ACLResourcePatternTypeMatch,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}),
		"DescribeConfigs": always(&kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: wide}},
		}),
		"DescribeQuorum": always(&kmsg.DescribeQuorumRequest{
			Topics: []kmsg.DescribeQuorumRequestTopic{
				{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
			},
		}),
		"AlterReplicaLogDirs": always(&kmsg.AlterReplicaLogDirsRequest{
			Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
				{Dir: logDir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: wide, Partitions: first}}},
			},
		}),
		"UpdateFeatures": always(&kmsg.UpdateFeaturesRequest{
			TimeoutMillis: timeoutMs, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: "group.version", MaxVersionLevel: 1, UpgradeType: 1},
			},
		}),
	}
}

func describeProblems(b *broker) func() {
	req := &kmsg.DescribeClusterRequest{EndpointType: 1}
	health.Ask(&req.UnknownTags)
	return b.repeat(req)
}

// newTopic returns the CreateTopics entry for a topic with one partition. Each setting has the form
// "key=value".
func newTopic(name string, settings ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return t
}

func (b *broker) create(topics ...kmsg.CreateTopicsRequestTopic) {
	b.ask(&kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMs, Topics: topics})
}

func (b *broker) addPartitions(topic string, n int) {
	grown := kmsg.CreatePartitionsRequestTopic{Topic: topic, Count: b.partitions(topic) + int32(n)}
	b.ask(&kmsg.CreatePartitionsRequest{TimeoutMillis: timeoutMs, Topics: []kmsg.CreatePartitionsRequestTopic{grown}})
}

func createAndGrow(b *broker) func() {
	return func() {
		name := b.newName()
		b.create(newTopic(name))
		b.addPartitions(name, 1)
	}
}

func createAndDelete(b *broker) func() {
	return func() {
		name := b.newName()
		b.create(newTopic(name))
		b.ask(&kmsg.DeleteTopicsRequest{TimeoutMillis: timeoutMs, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}})
	}
}

func reassign(b *broker) func() {
	return b.repeat(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: timeoutMs, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: wide, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{b.node.NodeID()}}}},
	}})
}

// alterConfig sets a config key with IncrementalAlterConfigs, and removes it with AlterConfigs.
func alterConfig(kind kmsg.ConfigResourceType, name, key string) request {
	set := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kind, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: new("60000")}}},
	}}
	remove := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kind, ResourceName: name}}}
	return func(b *broker) func() { return b.repeat(set, remove) }
}

func allow(user string, kind kmsg.ACLResourceType, name string) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

func changeACL(b *broker) func() {
	acl := allow("bob", kmsg.ACLResourceTypeTopic, small)
	filter := kmsg.DeleteACLsRequestFilter{
		ResourceType: acl.ResourceType, ResourceName: &acl.ResourceName, ResourcePatternType: acl.ResourcePatternType,
		Operation: acl.Operation, PermissionType: acl.PermissionType,
	}
	return b.repeat(
		&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{acl}},
		&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}},
	)
}

func setQuotas(bytesPerSecond float64, users ...string) kmsg.Request {
	req := &kmsg.AlterClientQuotasRequest{}
	for _, user := range users {
		req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: bytesPerSecond}},
		})
	}
	return req
}

func describeQuota(strict bool) request {
	return func(b *broker) func() {
		b.ask(setQuotas(1e9, "bob"))
		bob := []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "user", Match: new("bob")}}
		return b.repeat(&kmsg.DescribeClientQuotasRequest{Components: bob, Strict: strict})
	}
}

func setPasswords(users ...string) kmsg.Request {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for _, user := range users {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: 1, Iterations: 4096, Salt: []byte(user), SaltedPassword: make([]byte, 32),
		})
	}
	return req
}

func describeUser(b *broker) func() {
	b.ask(setPasswords("bob"))
	return b.repeat(&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "bob"}}})
}

func delegationToken(b *broker) func() {
	return func() {
		token := b.ask(&kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1}).(*kmsg.CreateDelegationTokenResponse)
		b.ask(&kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: -1})
		b.ask(&kmsg.DescribeDelegationTokenRequest{})
		b.ask(&kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1})
	}
}

func pushTelemetry(b *broker) func() {
	return func() {
		order := b.ask(&kmsg.GetTelemetrySubscriptionsRequest{}).(*kmsg.GetTelemetrySubscriptionsResponse)
		b.ask(&kmsg.PushTelemetryRequest{ClientInstanceID: order.ClientInstanceID, SubscriptionID: order.SubscriptionID})
	}
}
