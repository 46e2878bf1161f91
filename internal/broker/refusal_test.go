package broker

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusedWith maps each authorization error for a topic, a group or a transactional id to the APIs
// that return it to a client without permissions.
var refusedWith = map[*kerr.Error][]kmsg.Key{
	kerr.TopicAuthorizationFailed: {
		kmsg.ListOffsets, kmsg.DeleteRecords, kmsg.OffsetForLeaderEpoch, kmsg.DescribeProducers, kmsg.CreateTopics, kmsg.DeleteTopics,
		kmsg.CreatePartitions, kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
	},
	kerr.GroupAuthorizationFailed: {
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
		kmsg.SyncGroup, kmsg.DescribeGroups, kmsg.DeleteGroups, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.ShareFetch,
		kmsg.ShareAcknowledge, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets, kmsg.StreamsGroupHeartbeat,
		kmsg.StreamsGroupTopologyDescriptionUpdate,
	},
	kerr.TransactionalIDAuthorizationFailed: {
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.TxnOffsetCommit, kmsg.DescribeTransactions,
	},
}

// needsOnCluster maps each ACL operation on the Cluster resource to the APIs that require it.
// WriteTxnMarkers appears twice, because either Alter or ClusterAction is enough.
var needsOnCluster = map[kmsg.ACLOperation][]kmsg.Key{
	kmsg.ACLOperationAlter: {
		kmsg.AlterReplicaLogDirs, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.CreateACLs, kmsg.DeleteACLs,
		kmsg.AlterUserSCRAMCredentials, kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.UnregisterController, kmsg.AddRaftVoter,
		kmsg.RemoveRaftVoter, kmsg.WriteTxnMarkers,
	},
	kmsg.ACLOperationDescribe: {
		kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments, kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeQuorum,
	},
	kmsg.ACLOperationAlterConfigs:    {kmsg.AlterClientQuotas},
	kmsg.ACLOperationDescribeConfigs: {kmsg.ListConfigResources, kmsg.DescribeClientQuotas},
	kmsg.ACLOperationClusterAction: {
		kmsg.WriteTxnMarkers, kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState,
		kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState,
		kmsg.ReadShareGroupStateSummary, kmsg.AlterPartition, kmsg.Envelope, kmsg.BrokerRegistration, kmsg.BrokerHeartbeat,
		kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot,
		kmsg.ControllerRegistration, kmsg.UpdateRaftVoter,
	},
}

// notRefusedByRule lists the APIs whose requests reach the handler without an ACL check. Each value
// says why that is safe.
var notRefusedByRule = map[kmsg.Key]string{
	kmsg.ApiVersions:               "it comes before the login",
	kmsg.SASLHandshake:             "it is the login",
	kmsg.SASLAuthenticate:          "it is the login",
	kmsg.DescribeCluster:           "every client may know the brokers",
	kmsg.GetTelemetrySubscriptions: "every client may push its metrics",
	kmsg.PushTelemetry:             "every client may push its metrics",
	kmsg.RenewDelegationToken:      "the controller checks whose token it is: TestSameTokensAsKafka in test/protocol/admin",
	kmsg.ExpireDelegationToken:     "the controller checks whose token it is: TestSameTokensAsKafka in test/protocol/admin",
	kmsg.CreateDelegationToken:     "the handler checks the owner: TestSameTokensAsKafka in test/protocol/admin",
	kmsg.DescribeDelegationToken:   "the handler filters: TestSameTokensAsKafka in test/protocol/admin",
	kmsg.ListGroups:                "the answer is filtered: TestListsHideWhatIsDenied",
	kmsg.ListTransactions:          "the answer is filtered: TestListsHideWhatIsDenied",
	kmsg.Produce:                   "the handler checks: TestHandlersRefuseTopics",
	kmsg.Fetch:                     "the handler of a broker checks: TestHandlersRefuseTopics",
	kmsg.Metadata:                  "the handler checks: TestHandlersRefuseTopics",
	kmsg.DescribeTopicPartitions:   "the handler checks: TestHandlersRefuseTopics",
	kmsg.ConsumerGroupDescribe:     "the handler checks: TestSamePermissionsAsKafka in test/protocol/admin",
	kmsg.ShareGroupDescribe:        "the handler checks: TestSamePermissionsAsKafka in test/protocol/admin",
	kmsg.StreamsGroupDescribe:      "the handler checks: TestSamePermissionsAsKafka in test/protocol/admin",
	kmsg.DescribeShareGroupOffsets: "the handler checks: TestSamePermissionsAsKafka in test/protocol/admin",
}

// guardedName is the name that the generated test requests use for every topic, group and
// transactional id.
const guardedName = "orders"

// servedVersion is one version of an API on one kind of listener.
type servedVersion struct {
	api
	version    int16
	controller bool
}

func (s servedVersion) String() string {
	listener := "broker"
	if s.controller {
		listener = "controller"
	}
	return fmt.Sprintf("%s version %d on a %s", s.Key.Name(), s.version, listener)
}

func servedVersions() []servedVersion {
	var all []servedVersion
	add := func(rows []api, controller bool) {
		for _, row := range rows {
			// Skip the APIs that only gregor has. TestPrivateRowsNeedClusterAction covers them.
			if row.Private {
				continue
			}
			for v := row.Min; v <= row.Max; v++ {
				all = append(all, servedVersion{row, v, controller})
			}
		}
	}
	b := new(Broker)
	add(slices.Concat(b.apis(), b.quorumAPIs(), new(controlPlane).apis()), false)
	add(new(ControllerListener).apis(), true)
	return all
}

// clusterOperations returns the ACL operations on the Cluster resource that permit the API. Any one
// of them is enough. It returns nil if the API is not authorized on the cluster.
func (s servedVersion) clusterOperations() []kmsg.ACLOperation {
	if s.Key == kmsg.Fetch && s.controller || s.Key == kmsg.AddPartitionsToTxn && s.version >= 4 {
		return []kmsg.ACLOperation{kmsg.ACLOperationClusterAction}
	}
	if s.Key == kmsg.DescribeCluster && s.controller {
		return []kmsg.ACLOperation{toAlter}
	}
	var ops []kmsg.ACLOperation
	for op, keys := range needsOnCluster {
		if slices.Contains(keys, s.Key) {
			ops = append(ops, op)
		}
	}
	return ops
}

// denial returns the authorization error that a client without permissions must get from this API.
// It returns nil if the test's tables list none.
func (s servedVersion) denial() *kerr.Error {
	if s.clusterOperations() != nil {
		return kerr.ClusterAuthorizationFailed
	}
	for err, keys := range refusedWith {
		if slices.Contains(keys, s.Key) {
			return err
		}
	}
	return nil
}

// refusedWithoutCode reports whether the refusal is an empty response, because the version has no
// error code for the whole request.
func (s servedVersion) refusedWithoutCode() bool {
	return s.Key == kmsg.DescribeLogDirs && s.version < 3
}

// filledRequest returns a request with two items in every list and guardedName in every string. It
// encodes and decodes the request, to drop the fields that the version lacks.
func filledRequest(t *testing.T, key kmsg.Key, version int16) kmsg.Request {
	t.Helper()
	req, read := key.Request(), key.Request()
	fillFields(reflect.ValueOf(req).Elem())
	req.SetVersion(version)
	read.SetVersion(version)
	if err := read.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatalf("%s version %d cannot be decoded: %v", key.Name(), version, err)
	}
	return read
}

func fillFields(v reflect.Value) {
	switch field := v.Addr().Interface().(type) {
	case *kmsg.Tags:
	case *string:
		*field = guardedName
	case *[16]byte:
		*field = topicID(guardedName)
	case *kmsg.ConfigResourceType:
		*field = kmsg.ConfigResourceTypeTopic
	case interface{ Default() }:
		field.Default()
		for i := range v.NumField() {
			fillFields(v.Field(i))
		}
	default:
		switch v.Kind() {
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			fillFields(v.Elem())
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
			fillFields(v.Index(0))
			fillFields(v.Index(1))
		}
	}
}

// refusesAll reports whether the whole response was refused with the wanted error. Either v has
// that error code itself, or all of its nested items, such as topics and partitions, do.
func refusesAll(v reflect.Value, want *kerr.Error) bool {
	v = reflect.Indirect(v)
	if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		return code.Int() == int64(want.Code)
	}
	items := 0
	for i := range v.NumField() {
		list := v.Field(i)
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range list.Len() {
			if !refusesAll(list.Index(j), want) {
				return false
			}
			items++
		}
	}
	return items > 0
}

// allowACL returns an ACL that allows a principal one operation from every host.
func allowACL(principal string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) *metadata.AccessControlEntryRecord {
	return &metadata.AccessControlEntryRecord{
		ID: ident.NewUUID(), ResourceType: int8(kind), ResourceName: name, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: principal, Host: "*", Operation: int8(op), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
}

// addACLs gives an authorizer more ACLs.
func addACLs(t *testing.T, a *acl.Authorizer, acls ...*metadata.AccessControlEntryRecord) {
	t.Helper()
	d := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range acls {
		if err := d.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	a.Publish(d, d.Image(0, 0))
}

// startGuardedBroker starts a broker that has an authorizer without ACLs, and the topic guardedName
// with two partitions.
func startGuardedBroker(t *testing.T) *testBroker {
	t.Helper()
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	tb.createTopic(guardedName, 2)
	return tb
}

func callerNamed(tb *testBroker, principal string, key kmsg.Key) *caller {
	return new(tb.b.callerAt(principal, "/10.0.0.1", int16(key)))
}

// A client without permissions sends every version of every API. None of the named resources may
// reach the handler, and each must get the API's authorization error. Exempt are the APIs without
// an ACL check before the handler, and versions whose response has no error code to set.
func TestRefusalHasErrors(t *testing.T) {
	tb := startGuardedBroker(t)
	for _, s := range servedVersions() {
		req := filledRequest(t, s.Key, s.version)
		resp, amend := s.needs(callerNamed(tb, "User:ann", s.Key), req)
		want := s.denial()
		if want == nil {
			if reason := notRefusedByRule[s.Key]; reason == "" {
				t.Errorf("%v is in none of the lists of this test", s)
			} else if resp != nil {
				t.Errorf("%v is refused, want it served because %s", s, reason)
			}
			continue
		}
		if resp == nil {
			id, left := topicID(guardedName), req.AppendTo(nil)
			if amend == nil || bytes.Contains(left, []byte(guardedName)) || bytes.Contains(left, id[:]) {
				t.Errorf("%v reaches its handler as %+v, want %s", s, req, want.Message)
				continue
			}
			// Authorization has removed all items from the request, so the handler would return an
			// empty response.
			resp = req.ResponseKind()
			amend(resp)
		}
		resp.SetVersion(s.version)
		read := req.ResponseKind()
		if err := read.ReadFrom(resp.AppendTo(nil)); err != nil {
			t.Errorf("%v: the refusal cannot be decoded: %v", s, err)
		} else if s.refusedWithoutCode() {
			if !bytes.Equal(read.AppendTo(nil), req.ResponseKind().AppendTo(nil)) {
				t.Errorf("%v is answered with %+v, want an empty response", s, read)
			}
		} else if !refusesAll(reflect.ValueOf(read), want) {
			t.Errorf("%v is answered with %+v, want %s (%d) for all of it", s, read, want.Message, want.Code)
		}
	}
}

// A cluster-level API must be allowed only by an ACL for its required operation, or for one that
// implies it. For example, Alter implies Describe.
func TestClusterAPIsNeedTheirOperation(t *testing.T) {
	implies := map[kmsg.ACLOperation]kmsg.ACLOperation{
		toRead: toDescribe, toWrite: toDescribe, toDelete: toDescribe, toAlter: toDescribe, toAlterConfigs: toDescribeConfigs,
	}
	tb := startGuardedBroker(t)
	for op := kmsg.ACLOperationRead; op <= kmsg.ACLOperationIdempotentWrite; op++ {
		principal := "User:" + op.String()
		addACLs(t, tb.b.authorizer, allowACL(principal, op, kmsg.ACLResourceTypeCluster, acl.ClusterName))
		for _, s := range servedVersions() {
			needed := s.clusterOperations()
			if needed == nil {
				continue
			}
			refusal, _ := s.needs(callerNamed(tb, principal, s.Key), filledRequest(t, s.Key, s.version))
			want := slices.Contains(needed, op) || slices.Contains(needed, implies[op])
			if got := refusal == nil; got != want {
				t.Errorf("%v with %v on the cluster: served is %v, want %v", s, op, got, want)
			}
		}
	}
}

// gregor's private controller APIs must require the ClusterAction permission.
func TestPrivateRowsNeedClusterAction(t *testing.T) {
	tb := startGuardedBroker(t)
	addACLs(t, tb.b.authorizer, allowACL("User:node", toAct, kmsg.ACLResourceTypeCluster, acl.ClusterName))
	rows := slices.DeleteFunc(new(ControllerListener).apis(), func(row api) bool { return !row.Private })
	if len(rows) == 0 {
		t.Fatal("the tables have no private request")
	}
	for _, row := range rows {
		for principal, want := range map[string]bool{"User:node": true, "User:ann": false} {
			refusal, _ := row.needs(callerNamed(tb, principal, row.Key), row.New())
			if got := refusal == nil; got != want {
				t.Errorf("request %d of %s: served is %v, want %v", row.Key, principal, got, want)
			}
		}
	}
}

// Some APIs, such as Produce and Fetch, check ACLs in their own handlers. In every version, a
// client without permissions must get TOPIC_AUTHORIZATION_FAILED for each topic and partition.
func TestHandlersRefuseTopics(t *testing.T) {
	tb := startGuardedBroker(t)
	c := tb.dial()
	for _, s := range servedVersions() {
		if s.controller {
			continue
		}
		var reqs []kmsg.Request
		switch s.Key {
		case kmsg.Produce:
			req := produceRequest(s.version, guardedName, 0, -1, batch("v"))
			second := req.Topics[0].Partitions[0]
			second.Partition = 1
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, second)
			reqs = append(reqs, req)
		case kmsg.Fetch:
			follower := fetchRequest(s.version, guardedName, 0, 0)
			follower.ReplicaID, follower.ReplicaState.ID = 2, 2
			reqs = append(reqs, fetchRequest(s.version, guardedName, 0, 0), follower)
		case kmsg.Metadata:
			reqs = append(reqs, &kmsg.MetadataRequest{Version: s.version, Topics: []kmsg.MetadataRequestTopic{{Topic: new(guardedName)}}})
		case kmsg.DescribeTopicPartitions:
			reqs = append(reqs, &kmsg.DescribeTopicPartitionsRequest{
				Version: s.version, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: guardedName}}, ResponsePartitionLimit: 10,
			})
		}
		for _, req := range reqs {
			resp := kit.Do[kmsg.Response](c.Conn, req)
			if m, ok := resp.(*kmsg.MetadataResponse); ok {
				m.Brokers = nil // the broker list needs no permission
			}
			if !refusesAll(reflect.ValueOf(resp), kerr.TopicAuthorizationFailed) {
				t.Errorf("%v is answered with %+v, want TOPIC_AUTHORIZATION_FAILED (%d) for all of it", s, resp, topicDenied)
			}
		}
	}
}

// Responses that list groups, transactions or topics must omit those for which the client lacks the
// Describe permission.
func TestListsHideWhatIsDenied(t *testing.T) {
	tb := startGuardedBroker(t)
	tb.createTopic("open", 1)
	for _, kind := range []kmsg.ACLResourceType{groups, transactionals, topics} {
		addACLs(t, tb.b.authorizer, allowACL(server.Anonymous, toDescribe, kind, "open"))
	}
	filter := func(key kmsg.Key, resp kmsg.Response) {
		if _, amend := tb.b.rules[int16(key)](callerNamed(tb, server.Anonymous, key), key.Request()); amend != nil {
			amend(resp)
		}
	}
	listed := &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: guardedName}, {Group: "open"}}}
	filter(kmsg.ListGroups, listed)
	if len(listed.Groups) != 1 || listed.Groups[0].Group != "open" {
		t.Errorf("ListGroups has %+v, want only open", listed.Groups)
	}
	txns := &kmsg.ListTransactionsResponse{
		TransactionStates: []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: guardedName}, {TransactionalID: "open"}},
	}
	filter(kmsg.ListTransactions, txns)
	if got := txns.TransactionStates; len(got) != 1 || got[0].TransactionalID != "open" {
		t.Errorf("ListTransactions has %+v, want only open", got)
	}
	c := tb.dial()
	if got := kit.Do[*kmsg.MetadataResponse](c.Conn, &kmsg.MetadataRequest{Version: 12}).Topics; len(got) != 1 || *got[0].Topic != "open" {
		t.Errorf("Metadata has %+v, want only open", got)
	}
	all := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 10}
	if got := kit.Do[*kmsg.DescribeTopicPartitionsResponse](c.Conn, all).Topics; len(got) != 1 || *got[0].Topic != "open" {
		t.Errorf("DescribeTopicPartitions has %+v, want only open", got)
	}
}
