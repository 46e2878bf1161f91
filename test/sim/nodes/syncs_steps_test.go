package nodes

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/run"
	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the steps of TestSerialSyncs that concern topics and brokers.

func (w *syncWorld) createManyTopics() {
	w.send(&kmsg.CreateTopicsRequest{
		Version: 7, TimeoutMillis: milliseconds(patience),
		Topics: forEach(w, func(i int32) kmsg.CreateTopicsRequestTopic {
			return kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("small", i), NumPartitions: 1, ReplicationFactor: 2}
		}),
	})
}

func (w *syncWorld) createTopicsByAsking() {
	w.send(&kmsg.MetadataRequest{
		Version: 12, AllowAutoTopicCreation: true,
		Topics: forEach(w, func(i int32) kmsg.MetadataRequestTopic {
			return kmsg.MetadataRequestTopic{Topic: new(fmt.Sprint("asked", i))}
		}),
	})
}

func (w *syncWorld) deleteManyTopics() {
	w.send(&kmsg.DeleteTopicsRequest{
		Version: 5, TimeoutMillis: milliseconds(patience), TopicNames: forEach(w, func(i int32) string { return fmt.Sprint("small", i) }),
	})
}

func (w *syncWorld) addPartitions() {
	w.send(&kmsg.CreatePartitionsRequest{
		TimeoutMillis: milliseconds(patience), Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "small0", Count: int32(w.partitions)}},
	})
}

func (w *syncWorld) deleteWide() {
	w.deleteTopicVia(w.wide, w.first)
	w.awaitNoLogs()
}

func (w *syncWorld) moveWideToTrash() {
	w.deleteTopicVia(w.wide, w.first)
	w.awaitFiles("the logs of a deleted topic stay", firstDir, func(names []string) bool { return len(names) == 0 })
}

func (w *syncWorld) restoreWide() {
	w.runTool("gregor trash restore", func(ctx context.Context, client run.Client, _ func(string)) error {
		return trash.Restore(ctx, client(run.AnyBroker), trash.Request{ID: w.wide.id, Name: wideTopic})
	})
	w.ledger.addTopic(w.wide)
	w.awaitService()
}

func (w *syncWorld) emptyTrash() {
	w.runTool("gregor trash empty", func(ctx context.Context, client run.Client, _ func(string)) error {
		return trash.Empty(ctx, client(run.AnyBroker), w.wide.id)
	})
	w.awaitNoLogs()
}

// awaitNoLogs waits until no directory of the wide topic is left, unless it is marked as deleted.
func (w *syncWorld) awaitNoLogs() {
	w.await("the logs of a deleted topic stay", func() error {
		for _, m := range w.brokers() {
			for _, dir := range m.logDirs() {
				entries, _ := m.disk.ReadDir(dir)
				for _, e := range entries {
					if strings.HasPrefix(e.Name(), wideTopic) && !strings.HasSuffix(e.Name(), "-delete") {
						return fmt.Errorf("%v has %s", m, e.Name())
					}
				}
			}
		}
		return nil
	})
}

func (w *syncWorld) replaceSettings() {
	w.send(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: wideTopic,
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("-1")}},
	}}})
}

// produceRecords returns a step that writes a batch of this many records to each partition.
func produceRecords(acks int16, records int) func(*syncWorld) {
	return func(w *syncWorld) { w.send(w.produceRequest(acks, records, record.BuilderOptions{})) }
}

// read sends the requests that read the logs or look at their files.
func (w *syncWorld) read() {
	fetch := fetchRequest(partitionName{wideTopic, 0}, -1, 0)
	fetch.IsolationLevel = 1
	fetch.Topics[0].Partitions = forEach(w, func(p int32) kmsg.FetchRequestTopicPartition {
		return fetchRequest(partitionName{wideTopic, p}, -1, 0).Topics[0].Partitions[0]
	})
	w.send(fetch)
	w.send(&kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.ListOffsetsRequestTopicPartition {
			return kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: w.recordTime.UnixMilli()}
		}),
	}}})
	w.send(&kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.OffsetForLeaderEpochRequestTopicPartition {
			return kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1}
		}),
	}}})
	w.send(&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: wideTopic, Partitions: w.indexes()}}})
	w.send(&kmsg.DescribeLogDirsRequest{Version: 4})
}

// deleteRecords deletes all records of the wide topic. The response waits for the followers.
func (w *syncWorld) deleteRecords() {
	w.send(&kmsg.DeleteRecordsRequest{TimeoutMillis: milliseconds(patience), Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.DeleteRecordsRequestTopicPartition {
			return kmsg.DeleteRecordsRequestTopicPartition{Partition: p, Offset: -1}
		}),
	}}})
}

func (w *syncWorld) reassign(brokers ...*machine) {
	w.send(&kmsg.AlterPartitionAssignmentsRequest{
		TimeoutMillis: milliseconds(patience),
		Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.AlterPartitionAssignmentsRequestTopicPartition {
				return kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p, Replicas: nodeIDs(brokers)}
			}),
		}},
	})
	w.wide.replicas = forEach(w, func(int32) []int32 { return nodeIDs(brokers) })
	w.awaitReplicas()
}

func (w *syncWorld) addReplicas()    { w.reassign(w.first, w.second) }
func (w *syncWorld) removeReplicas() { w.reassign(w.first) }
func (w *syncWorld) preferSecond()   { w.reassign(w.second, w.first) }

func (w *syncWorld) electPreferred() {
	w.send(&kmsg.ElectLeadersRequest{
		Version: 2, TimeoutMillis: milliseconds(patience),
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: wideTopic, Partitions: w.indexes()}},
	})
}

// moveTo returns a step that moves all replicas to a log directory of their brokers.
func moveTo(dir string) func(*syncWorld) {
	return func(w *syncWorld) {
		for _, m := range w.brokers() {
			w.sendTo(m.brokerAddress(), &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
				Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: wideTopic, Partitions: w.indexes()}},
			}}})
		}
	}
}

func awaitMoveTo(dir string) func(*syncWorld) {
	return func(w *syncWorld) {
		w.awaitFiles("the replicas do not move", dir, func(names []string) bool { return len(names) > 0 })
	}
}

// throttleMoves makes the moves between directories so slow that they do not end.
func (w *syncWorld) throttleMoves() {
	throttle := map[string]string{"replica.alter.log.dirs.io.max.bytes.per.second": "1"}
	for _, m := range w.brokers() {
		w.setSettings(metadata.BrokerConfig, strconv.Itoa(int(m.id)), throttle)
	}
}

// whileProducing returns a step during which all partitions get records more often than a disk can
// sync.
func whileProducing(step func(*syncWorld)) func(*syncWorld) {
	return func(w *syncWorld) {
		ctx, stop := context.WithCancel(w.failed)
		defer stop()
		producer, req := w.newClient(), w.produceRequest(1, 1, record.BuilderOptions{})
		producer.timeout = patience
		w.goroutines.Go(func() {
			for clock.Sleep(ctx, syncTime*9/10) {
				if _, err := producer.produce(w.first.brokerAddress(), req); err != nil {
					w.violate("a producer fails: %v", err)
				}
			}
		})
		step(w)
	}
}

func (w *syncWorld) stopSecond() { w.stop(w.second) }

func (w *syncWorld) killSecond() {
	w.kill(w.second)
	w.awaitSecondFenced()
}

func (w *syncWorld) cutPowerOfSecond() {
	w.cutPower(w.second)
	w.second.disk.SetLimit(w.diskBytes())
	w.awaitSecondFenced()
}

func (w *syncWorld) awaitSecondFenced() {
	w.await("a dead broker is not fenced", func() error {
		v, err := w.client.describe(w.first.brokerAddress())
		if err == nil && v.brokers[w.second.id] != "" {
			return errors.New("the metadata still has it")
		}
		return err
	})
}

func (w *syncWorld) unregisterSecond() {
	w.sendTo(w.first.brokerAddress(), &kmsg.UnregisterBrokerRequest{BrokerID: w.second.id})
}

func (w *syncWorld) startSecond() {
	w.admin.client.close()
	w.launch(w.second)
	w.awaitService()
}

// divergeSecond leaves the second broker dead, with a record in each log that the new leader lacks.
func (w *syncWorld) divergeSecond() {
	w.network.setCut(w.second.host)
	produceRecords(1, 1)(w)
	w.killSecond()
	w.network.setCut()
	w.sendTo(w.first.brokerAddress(), w.produceRequest(-1, 2, record.BuilderOptions{}))
}

// changeAccess sends the requests that change N entries of the metadata which are not topics.
func (w *syncWorld) changeAccess() {
	user := func(i int32) string { return "user" + strconv.Itoa(int(i)) }
	w.send(&kmsg.AlterClientQuotasRequest{Entries: forEach(w, func(i int32) kmsg.AlterClientQuotasRequestEntry {
		return kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(user(i))}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1e9}},
		}
	})})
	w.send(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: forEach(w, func(i int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
		return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user(i), Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
		}
	})})
	w.send(&kmsg.CreateACLsRequest{Version: 3, Creations: forEach(w, func(i int32) kmsg.CreateACLsRequestCreation {
		return kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "other", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user(i), Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}
	})})
	w.send(&kmsg.DeleteACLsRequest{Version: 3, Filters: forEach(w, func(i int32) kmsg.DeleteACLsRequestFilter {
		return kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Principal: new("User:" + user(i)),
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}
	})})
}
