package authorize

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type silentNode struct {
	Node
	image *metadata.Image
}

func (n silentNode) Image() *metadata.Image { return n.image }

func (silentNode) LogDenial(Caller, kmsg.ACLOperation, kmsg.ACLResourceType, string, acl.Reason) {}

func (silentNode) SchemaRegistry() (topic, group string) { return "_schemas", "schema-registry" }

func TestClusterActionLetsABrokerUseTheTopicsOfTieredStorageAndTheRegistry(t *testing.T) {
	entry := func(
		principal string, permission kmsg.ACLPermissionType, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string,
	) metadata.Record {
		return &metadata.AccessControlEntryRecord{
			ID: ident.NewUUID(), ResourceType: int8(kind), ResourceName: name, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: principal, Host: "*", Operation: int8(op), PermissionType: int8(permission),
		}
	}
	const topic = kmsg.ACLResourceTypeTopic
	const write = kmsg.ACLOperationWrite
	isBroker := entry("User:broker", kmsg.ACLPermissionTypeAllow, toAct, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	denied := entry("User:*", kmsg.ACLPermissionTypeDeny, write, topic, ident.RemoteLogTopic)
	guarded := entry("User:other", kmsg.ACLPermissionTypeAllow, write, topic, ident.RemoteLogTopic)
	serves := &metadata.RegisterBrokerRecord{
		Features: []metadata.RecordFeature{{Name: "gregor.schema.registry._schemas", MaxSupportedVersion: 1}},
	}
	for name, c := range map[string]struct {
		acls           []metadata.Record
		allowUnguarded bool
		key            kmsg.Key
		op             kmsg.ACLOperation
		topic          string
		want           bool
	}{
		"produce": {[]metadata.Record{isBroker}, false, kmsg.Produce, write, ident.RemoteLogTopic, true},
		"fetch":   {[]metadata.Record{isBroker}, false, kmsg.Fetch, kmsg.ACLOperationRead, ident.RemoteLogTopic, true},
		"list offsets": {
			[]metadata.Record{isBroker}, false, kmsg.ListOffsets, kmsg.ACLOperationDescribe, ident.RemoteLogTopic, true,
		},
		"delete records": {
			[]metadata.Record{isBroker}, false, kmsg.DeleteRecords, kmsg.ACLOperationDelete, ident.RemoteLogTopic, false,
		},
		"fetch schemas":       {[]metadata.Record{isBroker}, false, kmsg.Fetch, kmsg.ACLOperationRead, "_schemas", true},
		"produce schemas":     {[]metadata.Record{isBroker}, false, kmsg.Produce, write, "_schemas", false},
		"schemas of others":   {nil, false, kmsg.Fetch, kmsg.ACLOperationRead, "_schemas", false},
		"create schemas":      {[]metadata.Record{isBroker, serves}, false, kmsg.CreateTopics, kmsg.ACLOperationCreate, "_schemas", true},
		"create another":      {[]metadata.Record{isBroker, serves}, false, kmsg.CreateTopics, kmsg.ACLOperationCreate, "orders", false},
		"another topic":       {[]metadata.Record{isBroker}, false, kmsg.Produce, write, "orders", false},
		"an ACL denies it":    {[]metadata.Record{isBroker, denied}, false, kmsg.Produce, write, ident.RemoteLogTopic, false},
		"no ClusterAction":    {nil, false, kmsg.Produce, write, ident.RemoteLogTopic, false},
		"the cluster is open": {[]metadata.Record{guarded}, true, kmsg.Produce, write, ident.RemoteLogTopic, false},
	} {
		delta := metadata.NewDelta(metadata.NewImage("cluster"))
		for _, r := range c.acls {
			if err := delta.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		authorizer := acl.New(nil, c.allowUnguarded)
		image := delta.Image(0, 0)
		authorizer.Publish(delta, image)
		caller := Caller{
			Node: silentNode{image: image}, Authorizer: authorizer, Client: acl.Client{Principal: "User:broker"}, Key: int16(c.key),
		}
		if got := caller.May(c.op, topic, c.topic); got != c.want {
			t.Errorf("%s: allowed is %t, want %t", name, got, c.want)
		}
	}
}
