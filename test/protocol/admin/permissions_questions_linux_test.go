package admin

import (
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// onCluster returns two ACLs on the Cluster resource to try with a request. The first allows an
// unrelated operation, and the second allows the given one.
func onCluster(right string) []string {
	wrong := "DESCRIBE"
	if right == wrong {
		wrong = "CREATE"
	}
	return []string{"CLUSTER kafka-cluster " + wrong, "CLUSTER kafka-cluster " + right}
}

func onTopic(right string) []string {
	wrong := "DESCRIBE_CONFIGS"
	if right == wrong {
		wrong = "DESCRIBE"
	}
	return []string{"TOPIC pm-t " + wrong, "GROUP pm-t " + right, "TOPIC pm-t " + right, "TOPIC * " + right}
}

func onGroup(right string) []string {
	return []string{"GROUP pm-g DESCRIBE_CONFIGS", "GROUP pm-g " + right}
}

// always returns a function that returns req for every API version.
func always(req kmsg.Request) func(int16) kmsg.Request {
	return func(int16) kmsg.Request { return req }
}

// questions returns a test request for every API that a broker serves. Write requests are
// deliberately invalid, so that they reach the permission check but change nothing.
func questions(s *script) []question {
	t, id := []string{"pm-t", "pm-u", "pm-none"}, s.idOf("pm-t")
	unknownID := [16]byte{1, 2, 3}
	topicIDs := [][16]byte{id, s.idOf("pm-u"), unknownID}

	batch := func(transactional bool) []byte {
		o := record.BuilderOptions{}
		if transactional {
			o.Producer, o.Transactional = &record.Producer{ID: 1 << 40}, true
		}
		b := record.NewBuilder(o)
		b.Append(1, nil, []byte("v"))
		return b.Build()
	}
	produce := func(transactionalID *string) func(int16) kmsg.Request {
		return func(v int16) kmsg.Request {
			req := kmsg.NewPtrProduceRequest()
			req.Acks, req.TimeoutMillis, req.TransactionID = 1, 10_000, transactionalID
			for i := range t {
				topic := kmsg.NewProduceRequestTopic()
				topic.Topic, topic.TopicID = t[i], topicIDs[i]
				part := kmsg.NewProduceRequestTopicPartition()
				part.Partition, part.Records = 7, batch(transactionalID != nil) // there is no such partition
				topic.Partitions = append(topic.Partitions, part)
				req.Topics = append(req.Topics, topic)
			}
			return req
		}
	}
	fetch := func(replica int32) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			req := kmsg.NewPtrFetchRequest()
			req.ReplicaID, req.ReplicaState.ID, req.SessionEpoch, req.MaxBytes = replica, replica, -1, 1<<20
			for i := range t {
				topic := kmsg.NewFetchRequestTopic()
				topic.Topic, topic.TopicID = t[i], topicIDs[i]
				part := kmsg.NewFetchRequestTopicPartition()
				part.PartitionMaxBytes, part.CurrentLeaderEpoch, part.LastFetchedEpoch, part.LogStartOffset = 1<<20, -1, -1, -1
				topic.Partitions = append(topic.Partitions, part)
				req.Topics = append(req.Topics, topic)
			}
			return req
		}
	}
	listOffsets := kmsg.NewPtrListOffsetsRequest()
	listOffsets.ReplicaID = -1
	epochs := kmsg.NewPtrOffsetForLeaderEpochRequest()
	epochs.ReplicaID = -2
	deleteRecords := kmsg.NewPtrDeleteRecordsRequest()
	producers := kmsg.NewPtrDescribeProducersRequest()
	partitions := kmsg.NewPtrCreatePartitionsRequest()
	described := kmsg.NewPtrDescribeTopicPartitionsRequest()
	described.ResponsePartitionLimit = 100
	inTxn := kmsg.NewPtrAddPartitionsToTxnRequest()
	inTxn.TransactionalID, inTxn.ProducerID = "pm-x", 1<<40
	verify := kmsg.NewPtrAddPartitionsToTxnRequest()
	verify.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: "pm-x", ProducerID: 1 << 40, VerifyOnly: true,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "pm-t", Partitions: []int32{0}}},
	}}
	txnCommit := kmsg.NewPtrTxnOffsetCommitRequest()
	txnCommit.TransactionalID, txnCommit.Group, txnCommit.ProducerID = "pm-x", "pm-g", 1<<40
	offsetDelete := kmsg.NewPtrOffsetDeleteRequest()
	offsetDelete.Group = "pm-g"
	for _, name := range t {
		lo := kmsg.NewListOffsetsRequestTopic()
		lo.Topic = name
		lp := kmsg.NewListOffsetsRequestTopicPartition()
		lp.Timestamp, lp.CurrentLeaderEpoch = -2, -1
		lo.Partitions = append(lo.Partitions, lp)
		listOffsets.Topics = append(listOffsets.Topics, lo)

		et := kmsg.NewOffsetForLeaderEpochRequestTopic()
		et.Topic = name
		ep := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		ep.CurrentLeaderEpoch = -1
		et.Partitions = append(et.Partitions, ep)
		epochs.Topics = append(epochs.Topics, et)

		deleteRecords.Topics = append(deleteRecords.Topics, kmsg.DeleteRecordsRequestTopic{
			Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 7}},
		})
		producers.Topics = append(producers.Topics, kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: []int32{0}})
		partitions.Topics = append(partitions.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: 1})
		described.Topics = append(described.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		inTxn.Topics = append(inTxn.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: name, Partitions: []int32{0}})
		ct := kmsg.NewTxnOffsetCommitRequestTopic()
		ct.Topic = name
		cp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		cp.Offset = 1
		ct.Partitions = append(ct.Partitions, cp)
		ct.TopicID = topicIDs[len(txnCommit.Topics)]
		txnCommit.Topics = append(txnCommit.Topics, ct)
		offsetDelete.Topics = append(offsetDelete.Topics, kmsg.OffsetDeleteRequestTopic{
			Topic: name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}},
		})
	}
	metadataByID := kmsg.NewPtrMetadataRequest()
	for i := range topicIDs {
		metadataByID.Topics = append(metadataByID.Topics, kmsg.MetadataRequestTopic{TopicID: topicIDs[i]})
	}
	allMetadata := kmsg.NewPtrMetadataRequest()
	allMetadata.IncludeTopicAuthorizedOperations, allMetadata.IncludeClusterAuthorizedOperations = true, true
	named := func(autoCreate bool, names ...string) *kmsg.MetadataRequest {
		req := metadataOf(names...)
		req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = autoCreate, true
		return req
	}
	commit := func(int16) kmsg.Request {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.Generation = "pm-g", -1
		for i := range t {
			topic := kmsg.NewOffsetCommitRequestTopic()
			topic.Topic, topic.TopicID = t[i], topicIDs[i]
			part := kmsg.NewOffsetCommitRequestTopicPartition()
			part.Offset, part.LeaderEpoch = 3, -1
			topic.Partitions = append(topic.Partitions, part)
			req.Topics = append(req.Topics, topic)
		}
		return req
	}
	offsets := func(everything bool) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			t := t[:2]
			req := kmsg.NewPtrOffsetFetchRequest()
			req.Group = "pm-g"
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.MemberEpoch = "pm-g", -1
			for i := range t {
				if everything {
					break
				}
				topic := kmsg.NewOffsetFetchRequestGroupTopic()
				topic.Topic, topic.TopicID, topic.Partitions = t[i], topicIDs[i], []int32{0}
				g.Topics = append(g.Topics, topic)
				req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: t[i], Partitions: []int32{0}})
			}
			other := kmsg.NewOffsetFetchRequestGroup()
			other.Group, other.MemberEpoch = "pm-other", -1
			req.Groups = append(req.Groups, g, other)
			return req
		}
	}
	coordinator := func(kind int8, key string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = kind, key, []string{key, "pm-other"}
			return req
		}
	}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.SessionTimeoutMillis = "pm-g", 1
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.ProtocolType, sync.Protocol = "pm-g", "nobody", p("consumer"), p("range")
	heartbeat := kmsg.NewPtrHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID = "pm-g", "nobody"
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.MemberID = "pm-g", "nobody"
	leave.Members = []kmsg.LeaveGroupRequestMember{{MemberID: "nobody"}}
	describeGroups := kmsg.NewPtrDescribeGroupsRequest()
	describeGroups.Groups, describeGroups.IncludeAuthorizedOperations = []string{"pm-g", "pm-other"}, true
	deleteGroups := kmsg.NewPtrDeleteGroupsRequest()
	deleteGroups.Groups = []string{"pm-none", "pm-other"}
	initID := kmsg.NewPtrInitProducerIDRequest()
	initID.ProducerID, initID.ProducerEpoch, initID.TransactionalID, initID.TransactionTimeoutMillis = -1, -1, p("pm-x"), -1
	noID := kmsg.NewPtrInitProducerIDRequest()
	noID.ProducerID, noID.ProducerEpoch = -1, 5 // invalid: an epoch without a producer id
	addOffsets := kmsg.NewPtrAddOffsetsToTxnRequest()
	addOffsets.TransactionalID, addOffsets.Group, addOffsets.ProducerID = "pm-x", "pm-g", 1<<40
	endTxn := kmsg.NewPtrEndTxnRequest()
	endTxn.TransactionalID, endTxn.ProducerID = "pm-x", 1<<40
	markers := kmsg.NewPtrWriteTxnMarkersRequest()
	markers.Markers = []kmsg.WriteTxnMarkersRequestMarker{
		{ProducerID: 1 << 40, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "pm-none", Partitions: []int32{0}}}},
	}
	transactions := kmsg.NewPtrDescribeTransactionsRequest()
	transactions.TransactionalIDs = []string{"pm-x", "pm-other"}

	newTopics := create(newTopic("pm-new", 1, 1), newTopic("pm-t", 1, 1), newTopic("pm-other", 1, 1))
	newTopics.ValidateOnly = true
	oldTopics := func(byID bool) func(int16) kmsg.Request {
		return func(v int16) kmsg.Request {
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.TimeoutMillis = 10_000
			req.TopicNames = []string{"pm-none", "pm-none2"}
			req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: p("pm-none")}, {Topic: p("pm-none2")}}
			if byID {
				req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: s.idOf("pm-u")}, {TopicID: unknownID}}
			}
			return req
		}
	}
	alterOne := func(kind kmsg.ConfigResourceType, name, key string) kmsg.IncrementalAlterConfigsRequestResource {
		r := kmsg.NewIncrementalAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = kind, name
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: p("1000")})
		return r
	}
	noLogger := alterOne(logger, "1", "no.such")
	noLogger.Configs[0].Value = p("INFO")
	alterConfigs := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alterConfigs.ValidateOnly = true
	alterConfigs.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		alterOne(topic, "pm-t", "retention.ms"), alterOne(topic, "pm-none", "retention.ms"),
		alterOne(broker, "1", "log.cleaner.backoff.ms"),
		alterOne(group, "pm-g", "no.such"), alterOne(metrics, "pm-m", "interval.ms"), noLogger,
	}
	oldAlterConfigs := kmsg.NewPtrAlterConfigsRequest()
	oldAlterConfigs.ValidateOnly = true
	describeConfigs := kmsg.NewPtrDescribeConfigsRequest()
	for _, r := range alterConfigs.Resources {
		if r.ResourceType != logger {
			one := kmsg.NewAlterConfigsRequestResource()
			one.ResourceType, one.ResourceName = r.ResourceType, r.ResourceName
			one.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: r.Configs[0].Name, Value: r.Configs[0].Value}}
			if r.ResourceType == topic {
				oldAlterConfigs.Resources = append(oldAlterConfigs.Resources, one)
			}
			d := kmsg.NewDescribeConfigsRequestResource()
			d.ResourceType, d.ResourceName, d.ConfigNames = r.ResourceType, r.ResourceName, []string{"retention.ms"}
			describeConfigs.Resources = append(describeConfigs.Resources, d)
		}
	}
	moves := kmsg.NewPtrAlterReplicaLogDirsRequest()
	moves.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: "/no/such/dir", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "pm-t", Partitions: []int32{0}}}},
	}
	logDirs := kmsg.NewPtrDescribeLogDirsRequest()
	logDirs.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	clusterOf := kmsg.NewPtrDescribeClusterRequest()
	clusterOf.IncludeClusterAuthorizedOperations = true

	acl := kmsg.NewPtrCreateACLsRequest()
	bad := grant("TOPIC pm-t READ").binding("*")
	bad.Principal = "nobody"
	acl.Creations = append(acl.Creations, bad)
	noACL := kmsg.NewPtrDeleteACLsRequest()
	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourceName, filter.ResourcePatternType =
		kmsg.ACLResourceTypeTopic, p("pm-none"), kmsg.ACLResourcePatternTypeLiteral
	filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	noACL.Filters = append(noACL.Filters, filter)
	acls := kmsg.NewPtrDescribeACLsRequest()
	acls.ResourceType, acls.ResourcePatternType, acls.ResourceName = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeMatch, p("pm-t")
	acls.Operation, acls.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny

	elect := kmsg.NewPtrElectLeadersRequest()
	elect.TimeoutMillis = 10_000
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "pm-none", Partitions: []int32{0}}}
	reassign := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	reassign.TimeoutMillis = 10_000
	reassign.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: "pm-none", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1}}}},
	}
	reassignments := kmsg.NewPtrListPartitionReassignmentsRequest()
	reassignments.TimeoutMillis = 10_000
	quota := kmsg.NewPtrAlterClientQuotasRequest()
	quota.Entries = []kmsg.AlterClientQuotasRequestEntry{
		{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: p("pm")}},
			Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "nonsense", Value: 1}}},
	}
	quotas := kmsg.NewPtrDescribeClientQuotasRequest()
	scram := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	scram.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "nobody", Mechanism: 1}}
	// The request must name a user. Otherwise Kafka sends no response when it denies the request.
	users := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	users.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "nobody"}}
	feature := kmsg.NewPtrUpdateFeaturesRequest()
	feature.TimeoutMillis = 10_000
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = "nonsense", 1, 1
	feature.FeatureUpdates = append(feature.FeatureUpdates, update)
	unregister := kmsg.NewPtrUnregisterBrokerRequest()
	unregister.BrokerID = 77
	resources := kmsg.NewPtrListConfigResourcesRequest()

	return []question{
		{[2]int16{3, 13}, produce(nil), onTopic("WRITE")},
		{[2]int16{12, 12}, produce(p("pm-x")), []string{
			"TOPIC pm-t WRITE", "TRANSACTIONAL_ID pm-x DESCRIBE",
			"TRANSACTIONAL_ID pm-x WRITE", "TRANSACTIONAL_ID pm-x WRITE, TOPIC pm-t WRITE",
		}},
		{[2]int16{4, 18}, fetch(-1), onTopic("READ")},
		{[2]int16{4, 17}, fetch(1), []string{"TOPIC * READ"}},
		{[2]int16{1, 11}, always(listOffsets), append(onTopic("DESCRIBE"), "TOPIC pm-t READ")},
		{[2]int16{2, 4}, always(epochs), append(onTopic("DESCRIBE"), "CLUSTER kafka-cluster CLUSTER_ACTION")},
		{[2]int16{8, 13}, always(allMetadata),
			append(onTopic("DESCRIBE"), "CLUSTER kafka-cluster DESCRIBE", "CLUSTER kafka-cluster ALL, TOPIC * ALL")},
		{[2]int16{1, 13}, always(named(false, t...)), append(onTopic("DESCRIBE"), "TOPIC pm-t DELETE")},
		{[2]int16{4, 13}, always(named(true, "pm-auto", "in valid")), []string{"TOPIC pm-auto DESCRIBE", "TOPIC pm-auto CREATE"}},
		{[2]int16{12, 13}, always(metadataByID), onTopic("DESCRIBE")},
		{[2]int16{0, 0}, always(described), onTopic("DESCRIBE")},
		{[2]int16{0, 0}, always(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100}), []string{"TOPIC pm-t DESCRIBE"}},
		{[2]int16{2, 10}, commit, []string{
			"TOPIC * READ", "GROUP pm-g DESCRIBE", "GROUP pm-g READ", "GROUP pm-g READ, TOPIC pm-t READ", "GROUP pm-g READ, TOPIC * READ",
		}},
		{[2]int16{1, 10}, offsets(false), []string{
			"TOPIC * DESCRIBE", "GROUP pm-g DESCRIBE", "GROUP pm-g DESCRIBE, TOPIC pm-t DESCRIBE", "GROUP * READ, TOPIC * READ",
		}},
		{[2]int16{2, 10}, offsets(true), []string{"GROUP pm-g DESCRIBE", "GROUP pm-g DESCRIBE, TOPIC pm-t DESCRIBE"}},
		{[2]int16{0, 0}, always(offsetDelete), []string{"GROUP pm-g READ", "GROUP pm-g DELETE", "GROUP pm-g DELETE, TOPIC pm-t READ"}},
		{[2]int16{1, 6}, coordinator(0, "pm-g"), onGroup("DESCRIBE")},
		{[2]int16{1, 6}, coordinator(1, "pm-x"), []string{"GROUP pm-x DESCRIBE", "TRANSACTIONAL_ID pm-x DESCRIBE"}},
		{[2]int16{0, 9}, always(join), onGroup("READ")},
		{[2]int16{0, 5}, always(sync), onGroup("READ")},
		{[2]int16{0, 4}, always(heartbeat), onGroup("READ")},
		{[2]int16{0, 5}, always(leave), onGroup("READ")},
		{[2]int16{3, 6}, always(describeGroups), append(onGroup("DESCRIBE"), "GROUP * ALL")},
		{[2]int16{0, 5}, always(kmsg.NewPtrListGroupsRequest()), append(onGroup("DESCRIBE"), "CLUSTER kafka-cluster DESCRIBE")},
		{[2]int16{0, 3}, always(deleteGroups), []string{"GROUP pm-none READ", "GROUP pm-none DELETE"}},
		{[2]int16{0, 2}, always(deleteRecords), onTopic("DELETE")},
		{[2]int16{0, 5}, always(initID), []string{"TRANSACTIONAL_ID pm-x DESCRIBE", "TRANSACTIONAL_ID pm-x WRITE"}},
		{[2]int16{3, 5}, always(noID), []string{"TOPIC pm-t READ", "TOPIC whatever WRITE", "CLUSTER kafka-cluster IDEMPOTENT_WRITE"}},
		{[2]int16{0, 3}, always(inTxn), []string{
			"TOPIC * WRITE", "TRANSACTIONAL_ID pm-x WRITE", "TRANSACTIONAL_ID pm-x WRITE, TOPIC pm-t WRITE",
			"TRANSACTIONAL_ID pm-x WRITE, TOPIC * WRITE",
		}},
		{[2]int16{4, 5}, always(verify), onCluster("CLUSTER_ACTION")},
		{[2]int16{0, 4}, always(addOffsets), []string{
			"TRANSACTIONAL_ID pm-x WRITE", "GROUP pm-g READ", "TRANSACTIONAL_ID pm-x WRITE, GROUP pm-g READ",
		}},
		{[2]int16{0, 5}, always(endTxn), []string{"TRANSACTIONAL_ID pm-x DESCRIBE", "TRANSACTIONAL_ID pm-x WRITE"}},
		{[2]int16{1, 1}, always(markers), append(onCluster("CLUSTER_ACTION"), "CLUSTER kafka-cluster ALTER")},
		{[2]int16{0, 6}, always(txnCommit), []string{
			"TRANSACTIONAL_ID pm-x WRITE", "TRANSACTIONAL_ID pm-x WRITE, GROUP pm-g READ",
			"TRANSACTIONAL_ID pm-x WRITE, GROUP pm-g READ, TOPIC pm-t READ",
		}},
		{[2]int16{0, 0}, always(transactions), []string{"TRANSACTIONAL_ID pm-x WRITE"}},
		{[2]int16{0, 2}, always(kmsg.NewPtrListTransactionsRequest()), []string{"TRANSACTIONAL_ID pm-x DESCRIBE"}},
		{[2]int16{0, 0}, always(producers), onTopic("READ")},
		{[2]int16{2, 7}, always(newTopics), []string{
			"TOPIC pm-new DESCRIBE", "TOPIC pm-new CREATE", "CLUSTER kafka-cluster CREATE",
			"CLUSTER kafka-cluster CREATE, TOPIC pm-new DESCRIBE_CONFIGS",
		}},
		{[2]int16{1, 6}, oldTopics(false), []string{"TOPIC pm-none DESCRIBE", "TOPIC pm-none DELETE", "CLUSTER kafka-cluster DELETE"}},
		{[2]int16{6, 6}, oldTopics(true), []string{"TOPIC pm-u DESCRIBE"}},
		{[2]int16{0, 3}, always(partitions), onTopic("ALTER")},
		{[2]int16{1, 4}, always(describeConfigs),
			append(onCluster("DESCRIBE_CONFIGS"), "TOPIC pm-t DESCRIBE_CONFIGS", "GROUP pm-g ALTER_CONFIGS")},
		{[2]int16{0, 1}, always(alterConfigs), append(onCluster("ALTER_CONFIGS"), "TOPIC pm-t ALTER_CONFIGS", "GROUP pm-g ALTER_CONFIGS")},
		{[2]int16{0, 2}, always(oldAlterConfigs), []string{"TOPIC pm-t ALTER_CONFIGS"}},
		{[2]int16{1, 2}, always(moves), onCluster("ALTER")},
		{[2]int16{1, 5}, always(logDirs), onCluster("DESCRIBE")},
		{[2]int16{0, 2}, always(clusterOf), append(onCluster("DESCRIBE"), "CLUSTER kafka-cluster ALL")},
		{[2]int16{1, 3}, always(acls), onCluster("DESCRIBE")},
		{[2]int16{1, 3}, always(acl), onCluster("ALTER")},
		{[2]int16{1, 3}, always(noACL), onCluster("ALTER")},
		{[2]int16{0, 2}, always(elect), onCluster("ALTER")},
		{[2]int16{0, 1}, always(reassign), onCluster("ALTER")},
		{[2]int16{0, 0}, always(reassignments), onCluster("DESCRIBE")},
		{[2]int16{0, 1}, always(quota), onCluster("ALTER_CONFIGS")},
		{[2]int16{0, 1}, always(quotas), onCluster("DESCRIBE_CONFIGS")},
		{[2]int16{0, 0}, always(scram), onCluster("ALTER")},
		{[2]int16{0, 0}, always(users), onCluster("DESCRIBE")},
		{[2]int16{0, 2}, always(feature), onCluster("ALTER")},
		{[2]int16{0, 0}, always(unregister), onCluster("ALTER")},
		{[2]int16{0, 0}, always(&kmsg.UnregisterControllerRequest{ControllerID: 77}), onCluster("ALTER")},
		{[2]int16{0, 0}, always(resources), onCluster("DESCRIBE_CONFIGS")},
		{[2]int16{0, 0}, always(kmsg.NewPtrDescribeQuorumRequest()), onCluster("DESCRIBE")},
	}
}
