package broker

import (
	"context"

	"gregor/internal/auth/audit/change"
	"gregor/internal/broker/authorize"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The API tables define which requests each kind of listener serves, in which versions, and with
// which handler. ApiVersions and docs/reference/compatibility.md are generated from them, so add a
// row only when its handler works. The versions match Apache Kafka 4.4.0. A handler is in the file
// NN_name.go, where NN is the API key. Rows whose handler is forward have no file, because the
// active controller answers. Rows with Old also serve the versions from 0, as Kafka 3.9.2 does.
//
// The second column is the authorization rule. For example, OnTopics(toRead) requires Read on each
// topic of the request. Without an authorizer every client may do everything. The third column is
// the kind of change that the audit log records, or change.None.

// apis returns the APIs for clients of brokers.
func (b *Broker) apis() []api {
	return append(b.node.apis(), []api{
		{server.API{Key: kmsg.Produce, Min: 3, Max: 13, Old: true, Serve: b.produce, Pooled: true, New: b.newProduceState},
			authorize.CheckedByHandler(toWrite, topics), change.None},
		{server.API{Key: kmsg.Fetch, Min: 4, Max: 18, Old: true, Serve: b.fetchAndReuse, Pooled: true, New: b.newFetchBody},
			authorize.CheckedByHandler(toRead, topics), change.None},
		{server.API{Key: kmsg.ListOffsets, Min: 1, Max: 11, Old: true, Serve: b.listOffsets}, authorize.OnTopics(toDescribe), change.None},
		{server.API{Key: kmsg.Metadata, Min: 0, Max: 13, Serve: b.metadata}, authorize.CheckedByHandler(toDescribe, topics), change.None},
		{server.API{Key: kmsg.OffsetCommit, Min: 2, Max: 10, Old: true, Serve: b.offsetCommit},
			authorize.All(authorize.OnGroup(toRead), authorize.OnTopics(toRead)), change.ResetOffsets},
		{server.API{Key: kmsg.OffsetFetch, Min: 1, Max: 10, Old: true, Serve: b.offsetFetch}, authorize.OnOffsets, change.None},
		{server.API{Key: kmsg.FindCoordinator, Min: 0, Max: 6, Serve: b.findCoordinator}, authorize.OnCoordinators, change.None},
		{server.API{Key: kmsg.JoinGroup, Min: 0, Max: 9, Serve: b.joinGroup, Parks: true}, authorize.OnGroup(toRead), change.None},
		{server.API{Key: kmsg.Heartbeat, Min: 0, Max: 4, Serve: b.heartbeat}, authorize.OnGroup(toRead), change.None},
		{server.API{Key: kmsg.LeaveGroup, Min: 0, Max: 5, Serve: b.leaveGroup}, authorize.OnGroup(toRead), change.RemovedMembers},
		{server.API{Key: kmsg.SyncGroup, Min: 0, Max: 5, Serve: b.syncGroup, Parks: true}, authorize.OnGroup(toRead), change.None},
		{server.API{Key: kmsg.DescribeGroups, Min: 0, Max: 6, Serve: b.describeGroups}, authorize.OnGroups(toDescribe), change.None},
		{server.API{Key: kmsg.ListGroups, Min: 0, Max: 5, Serve: b.listGroups}, authorize.OnListedGroups, change.None},
		{server.API{Key: kmsg.DeleteRecords, Min: 0, Max: 2, Serve: b.deleteRecords}, authorize.OnTopics(toDelete), change.DeletedRecords},
		{server.API{Key: kmsg.InitProducerID, Min: 0, Max: 5, Serve: b.initProducerID}, authorize.OnProducer, change.None},
		{server.API{Key: kmsg.AddPartitionsToTxn, Min: 0, Max: 5, Serve: b.addPartitionsToTxn}, authorize.OnAddedPartitions, change.None},
		{server.API{Key: kmsg.AddOffsetsToTxn, Min: 0, Max: 4, Serve: b.addOffsetsToTxn},
			authorize.All(authorize.OnTransactional, authorize.OnGroup(toRead)), change.None},
		{server.API{Key: kmsg.EndTxn, Min: 0, Max: 5, Serve: b.endTxn}, authorize.OnTransactional, change.None},
		{server.API{Key: kmsg.WriteTxnMarkers, Min: 1, Max: 2, Old: true, Serve: b.writeTxnMarkers}, authorize.OnMarkers, change.Markers},
		{server.API{Key: kmsg.TxnOffsetCommit, Min: 0, Max: 6, Serve: b.txnOffsetCommit},
			authorize.All(authorize.OnTransactional, authorize.OnGroup(toRead), authorize.OnTopics(toRead)), change.None},
		{server.API{Key: kmsg.OffsetForLeaderEpoch, Min: 2, Max: 4, Old: true, Serve: b.offsetForLeaderEpoch},
			authorize.OnTopics(toDescribe), change.None},
		{server.API{Key: kmsg.AlterReplicaLogDirs, Min: 1, Max: 2, Old: true, Serve: b.alterReplicaLogDirs},
			authorize.OnCluster(toAlter), change.LogDirs},
		{server.API{Key: kmsg.DescribeLogDirs, Min: 1, Max: 5, Old: true, Serve: b.describeLogDirs},
			authorize.OnCluster(toDescribe), change.None},
		{server.API{Key: kmsg.DeleteGroups, Min: 0, Max: 3, Serve: b.deleteGroups}, authorize.OnGroups(toDelete), change.DeletedGroups},
		{server.API{Key: kmsg.OffsetDelete, Min: 0, Max: 0, Serve: b.offsetDelete},
			authorize.All(authorize.OnGroup(toDelete), authorize.OnTopics(toRead)), change.DeletedOffsets},
		{server.API{Key: kmsg.DescribeCluster, Min: 0, Max: 2, Serve: b.describeCluster, BeforeReady: asksForNodes},
			authorize.Everybody, change.None},
		{server.API{Key: kmsg.DescribeProducers, Min: 0, Max: 0, Serve: b.describeProducers}, authorize.OnTopics(toRead), change.None},
		{server.API{Key: kmsg.DescribeTransactions, Min: 0, Max: 0, Serve: b.describeTransactions}, authorize.OnTransactions, change.None},
		{server.API{Key: kmsg.ListTransactions, Min: 0, Max: 2, Serve: b.listTransactions}, authorize.OnListedTransactions, change.None},
		{server.API{Key: kmsg.ListConfigResources, Min: 0, Max: 1, Serve: b.listConfigResources},
			authorize.OnCluster(toDescribeConfigs), change.None},
		{server.API{Key: kmsg.DescribeClientQuotas, Min: 0, Max: 1, Serve: b.describeClientQuotas},
			authorize.OnCluster(toDescribeConfigs), change.None},
		{server.API{Key: kmsg.ConsumerGroupHeartbeat, Min: 0, Max: 1, Serve: b.consumerGroupHeartbeat},
			authorize.All(authorize.OnGroup(toRead), authorize.OnSubscription), change.None},
		{server.API{Key: kmsg.ConsumerGroupDescribe, Min: 0, Max: 1, Serve: b.consumerGroupDescribe},
			authorize.CheckedByHandler(toDescribe, groups), change.None},
		{server.API{Key: kmsg.GetTelemetrySubscriptions, Min: 0, Max: 0, Serve: b.getTelemetrySubscriptions},
			authorize.Everybody, change.None},
		{server.API{Key: kmsg.PushTelemetry, Min: 0, Max: 0, Serve: b.pushTelemetry}, authorize.Everybody, change.None},
		{server.API{Key: kmsg.ShareGroupHeartbeat, Min: 1, Max: 1, Serve: b.shareGroupHeartbeat},
			authorize.All(authorize.OnGroup(toRead), authorize.OnSubscription), change.None},
		{server.API{Key: kmsg.ShareGroupDescribe, Min: 1, Max: 1, Serve: b.shareGroupDescribe},
			authorize.CheckedByHandler(toDescribe, groups), change.None},
		{server.API{Key: kmsg.ShareFetch, Min: 1, Max: 2, Serve: b.shareFetch},
			authorize.All(authorize.OnGroup(toRead), authorize.CheckedByHandler(toRead, topics)), change.None},
		{server.API{Key: kmsg.ShareAcknowledge, Min: 1, Max: 2, Serve: b.shareAcknowledge},
			authorize.All(authorize.OnGroup(toRead), authorize.CheckedByHandler(toRead, topics)), change.None},
		{server.API{Key: kmsg.InitializeShareGroupState, Min: 0, Max: 0, Serve: b.shareGroupState}, authorize.OnShareState, change.None},
		{server.API{Key: kmsg.ReadShareGroupState, Min: 0, Max: 0, Serve: b.shareGroupState}, authorize.OnShareState, change.None},
		{server.API{Key: kmsg.WriteShareGroupState, Min: 0, Max: 1, Serve: b.shareGroupState}, authorize.OnShareState, change.None},
		{server.API{Key: kmsg.DeleteShareGroupState, Min: 0, Max: 0, Serve: b.shareGroupState}, authorize.OnShareState, change.None},
		{server.API{Key: kmsg.ReadShareGroupStateSummary, Min: 0, Max: 1, Serve: b.shareGroupState}, authorize.OnShareState, change.None},
		{server.API{Key: kmsg.StreamsGroupHeartbeat, Min: 0, Max: 1, Serve: b.streamsGroupHeartbeat},
			authorize.All(authorize.OnGroup(toRead), authorize.OnSubscription), change.None},
		{server.API{Key: kmsg.StreamsGroupDescribe, Min: 0, Max: 1, Serve: b.streamsGroupDescribe},
			authorize.CheckedByHandler(toDescribe, groups), change.None},
		{server.API{Key: kmsg.DescribeShareGroupOffsets, Min: 0, Max: 1, Serve: b.describeShareGroupOffsets},
			authorize.CheckedByHandler(toDescribe, groups), change.None},
		{server.API{Key: kmsg.AlterShareGroupOffsets, Min: 0, Max: 0, Serve: b.alterShareGroupOffsets},
			authorize.All(authorize.OnGroup(toRead), authorize.OnSharedTopics), change.ResetShareOffsets},
		{server.API{Key: kmsg.DeleteShareGroupOffsets, Min: 0, Max: 0, Serve: b.deleteShareGroupOffsets},
			authorize.All(authorize.OnGroup(toDelete), authorize.OnSharedTopics), change.DeletedShareOffsets},
		{server.API{Key: kmsg.StreamsGroupTopologyDescriptionUpdate, Min: 0, Max: 0, Serve: b.updateTopologyDescription},
			authorize.OnGroup(toRead), change.None},
	}...)
}

// quorumAPIs returns the APIs that brokers serve only in a cluster with a quorum of controllers.
// Apache Kafka 3.9 does not serve them with ZooKeeper either.
func (b *Broker) quorumAPIs() []api {
	return append(b.node.quorumAPIs(), api{
		server.API{Key: kmsg.DescribeTopicPartitions, Min: 0, Max: 0, Serve: b.describeTopicPartitions},
		authorize.CheckedByHandler(toDescribe, topics), change.None,
	})
}

// apis returns the APIs that both brokers and controllers serve.
func (n *node) apis() []api {
	return []api{
		{server.API{Key: kmsg.ApiVersions, Min: 0, Max: 5, Serve: n.apiVersions, BeforeReady: isNodeOrDoctor},
			authorize.Everybody, change.None},
		// KIP-464, KIP-525, KIP-516
		{server.API{Key: kmsg.CreateTopics, Min: 2, Max: 7, Old: true, Serve: n.forward, Enveloped: true},
			authorize.All(authorize.OnMirrors, authorize.OnNewTopics), change.NewTopics},
		{server.API{Key: kmsg.DeleteTopics, Min: 1, Max: 6, Old: true, Serve: n.deleteTopics, Enveloped: true},
			authorize.OnDeletedTopics, change.DeletedTopics},
		{server.API{Key: kmsg.DescribeConfigs, Min: 1, Max: 4, Old: true, Serve: n.describeConfigs},
			authorize.OnConfigs(toDescribeConfigs), change.None},
		{server.API{Key: kmsg.AlterConfigs, Min: 0, Max: 2, Serve: n.alterConfigs, Enveloped: true},
			authorize.All(authorize.OnMirrors, authorize.OnConfigs(toAlterConfigs)), change.AllSettings},
		// KIP-195
		{server.API{Key: kmsg.CreatePartitions, Min: 0, Max: 3, Serve: n.forward, Enveloped: true},
			authorize.All(authorize.OnMirrors, authorize.OnTopics(toAlter)), change.NewPartitions},
		{server.API{Key: kmsg.IncrementalAlterConfigs, Min: 0, Max: 1, Serve: n.incrementalAlterConfigs, Enveloped: true},
			authorize.All(authorize.OnMirrors, authorize.OnConfigs(toAlterConfigs)), change.Settings},
		// KIP-183, KIP-460
		{server.API{Key: kmsg.ElectLeaders, Min: 0, Max: 2, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.Elections},
		// KIP-455, KIP-860
		{server.API{Key: kmsg.AlterPartitionAssignments, Min: 0, Max: 1, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.Reassignments},
		{server.API{Key: kmsg.ListPartitionReassignments, Min: 0, Max: 0, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toDescribe), change.None},
		// KIP-546
		{server.API{Key: kmsg.AlterClientQuotas, Min: 0, Max: 1, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlterConfigs), change.Quotas},
		{server.API{Key: kmsg.SASLHandshake, Min: 0, Max: 1, Serve: n.saslHandshake, BeforeReady: server.Always},
			authorize.Everybody, change.None},
		{server.API{Key: kmsg.SASLAuthenticate, Min: 0, Max: 2, Serve: n.saslAuthenticate, BeforeReady: server.Always},
			authorize.Everybody, change.None},
		{server.API{Key: kmsg.DescribeACLs, Min: 1, Max: 3, Old: true, Serve: n.describeACLs},
			authorize.OnCluster(toDescribe), change.None},
		// KIP-140, KIP-290
		{server.API{Key: kmsg.CreateACLs, Min: 1, Max: 3, Old: true, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.NewACLs},
		{server.API{Key: kmsg.DeleteACLs, Min: 1, Max: 3, Old: true, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.DeletedACLs},
		{server.API{Key: kmsg.CreateDelegationToken, Min: 1, Max: 3, Old: true, Serve: n.createDelegationToken, Enveloped: true},
			authorize.CheckedByHandler(toCreateTokens, users), change.NewToken},
		{server.API{Key: kmsg.RenewDelegationToken, Min: 1, Max: 2, Old: true, Serve: n.renewDelegationToken, Enveloped: true},
			authorize.Everybody, change.RenewedToken},
		{server.API{Key: kmsg.ExpireDelegationToken, Min: 1, Max: 2, Old: true, Serve: n.expireDelegationToken, Enveloped: true},
			authorize.Everybody, change.ExpiredToken},
		{server.API{Key: kmsg.DescribeDelegationToken, Min: 1, Max: 3, Old: true, Serve: n.describeDelegationToken},
			authorize.CheckedByHandler(toDescribeTokens, users), change.None},
		{server.API{Key: kmsg.DescribeUserSCRAMCredentials, Min: 0, Max: 0, Serve: n.describeUserScramCredentials},
			authorize.OnCluster(toDescribe), change.None},
		{server.API{Key: kmsg.AlterUserSCRAMCredentials, Min: 0, Max: 0, Serve: n.alterUserScramCredentials, Enveloped: true},
			authorize.All(authorize.OnCluster(toAlter), authorize.OnSecrets), change.ScramUsers},
		// KIP-584, KIP-778
		{server.API{Key: kmsg.UpdateFeatures, Min: 0, Max: 2, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.Features},
		// KIP-631
		{server.API{Key: kmsg.UnregisterBroker, Min: 0, Max: 0, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.UnregisteredBroker},
	}
}

// quorumAPIs returns the APIs about the quorum that both brokers and controllers serve.
func (n *node) quorumAPIs() []api {
	return []api{
		// KIP-595, KIP-836, KIP-853
		{server.API{Key: kmsg.DescribeQuorum, Min: 0, Max: 2, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toDescribe), change.None},
		// KIP-853, KIP-1186
		{server.API{Key: kmsg.AddRaftVoter, Min: 0, Max: 1, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.AddedVoter},
		{server.API{Key: kmsg.RemoveRaftVoter, Min: 0, Max: 0, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.RemovedVoter},
		// KIP-1312
		{server.API{Key: kmsg.UnregisterController, Min: 0, Max: 0, Serve: n.forward, Enveloped: true},
			authorize.OnCluster(toAlter), change.UnregisteredController},
	}
}

// apis returns the APIs with which brokers call the active controller.
func (p *controlPlane) apis() []api {
	return []api{
		// KIP-497, KIP-841, KIP-903
		{server.API{Key: kmsg.AlterPartition, Min: 2, Max: 3, Serve: p.forward}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.Envelope, Min: 0, Max: 0, Serve: p.envelope}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.BrokerRegistration, Min: 0, Max: 4, Serve: p.brokerRegistration}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.BrokerHeartbeat, Min: 0, Max: 2, Serve: p.brokerHeartbeat}, authorize.OnCluster(toAct), change.None},
		// KIP-730
		{server.API{Key: kmsg.AllocateProducerIDs, Min: 0, Max: 0, Serve: p.forward}, authorize.OnCluster(toAct), change.None},
		// KIP-858
		{server.API{Key: kmsg.AssignReplicasToDirs, Min: 0, Max: 0, Serve: p.forward}, authorize.OnCluster(toAct), change.None},
		{p.reportLogsAPI(), authorize.OnCluster(toAct), change.None},
	}
}

// apis returns the APIs of controller listeners.
func (l *ControllerListener) apis() []api {
	all := append(l.node.apis(), l.node.quorumAPIs()...)
	all = append(all, l.controlPlane.apis()...)
	return append(all, []api{
		{server.API{Key: kmsg.Fetch, Min: 4, Max: 18, Serve: l.fetchMetadata, Parks: true}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.Vote, Min: 0, Max: 2, Serve: l.serveApacheVoter, Parks: true}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.BeginQuorumEpoch, Min: 0, Max: 1, Serve: l.serveApacheVoter, Parks: true},
			authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.EndQuorumEpoch, Min: 0, Max: 1, Serve: l.serveApacheVoter, Parks: true},
			authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.FetchSnapshot, Min: 0, Max: 1, Serve: l.fetchSnapshot}, authorize.OnCluster(toAct), change.None},
		{server.API{Key: kmsg.DescribeCluster, Min: 0, Max: 2, Serve: l.describeControllers}, authorize.OnCluster(toAlter), change.None},
		// KIP-919
		{server.API{Key: kmsg.ControllerRegistration, Min: 0, Max: 0, Serve: l.forward}, authorize.OnCluster(toAct), change.None},
		// KIP-853
		{server.API{Key: kmsg.UpdateRaftVoter, Min: 0, Max: 0, Serve: l.forward}, authorize.OnCluster(toAct), change.None},
	}...)
}

// PrivateAPI is a request that only nodes of gregor send to each other. It is served but not
// advertised.
type PrivateAPI struct {
	// New returns an empty request. The memory that its decoder allocates must be at most
	// proportional to the size of the input.
	New func() kmsg.Request
	// Serve calls reply once, from any goroutine. It must not block. ctx ends with the connection.
	Serve func(ctx context.Context, req kmsg.Request, reply func(kmsg.Response))
}

func privateAPIs(apis []PrivateAPI) []api {
	var rows []api
	for _, private := range apis {
		rows = append(rows, api{server.API{
			Key: kmsg.Key(private.New().Key()), New: private.New, Private: true, BeforeReady: server.Always,
			Serve: func(ctx context.Context, r *server.Request) { private.Serve(ctx, r.Body, r.Reply) },
		}, authorize.OnCluster(toAct), change.None})
	}
	return rows
}
