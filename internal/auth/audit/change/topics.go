package change

import (
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewTopics defines how to audit CreateTopics.
var NewTopics = kind(func(r *Record, req *kmsg.CreateTopicsRequest) {
	if req.ValidateOnly {
		return
	}
	for _, t := range req.Topics {
		r.ask(named("topic", t.Topic), func(res *resource) {
			res.size(t.NumPartitions, t.ReplicationFactor)
			if id, restores := trash.RestoreOf(&t); restores {
				res.value("trash", "restore")
				res.value("deleted_as", r.topicName("", id))
				res.value("accept_loss", strconv.FormatBool(trash.AcceptsLoss(&t)))
			}
			if len(t.ReplicaAssignment) > 0 {
				res.value("replicas", list(t.ReplicaAssignment, ",", func(a kmsg.CreateTopicsRequestTopicReplicaAssignment) string {
					return list(a.Replicas, ":", id)
				}))
			}
			for _, c := range t.Configs {
				res.setting(c.Name, "set", shown(config.ScopeTopic, c.Name, c.Value))
			}
		})
	}
}, func(r *Record, resp *kmsg.CreateTopicsResponse) {
	for _, t := range resp.Topics {
		r.answer(named("topic", t.Topic), t.ErrorCode, func(res *resource) {
			res.topicID(t.TopicID)
			res.size(t.NumPartitions, t.ReplicationFactor)
		})
	}
})

// size adds a new topic's partition count and replication factor to the audit record. It leaves out
// a value of -1, which means the broker's default.
func (res *resource) size(partitions int32, replicationFactor int16) {
	if partitions > 0 {
		res.number("partitions", int64(partitions))
	}
	if replicationFactor > 0 {
		res.number("replication_factor", int64(replicationFactor))
	}
}

func (res *resource) topicID(id [16]byte) {
	if id != [16]byte{} {
		res.value("id", metadata.UUID(id).String())
	}
}

// DeletedTopics defines how to audit DeleteTopics.
var DeletedTopics = kind(func(r *Record, req *kmsg.DeleteTopicsRequest) {
	for _, name := range req.TopicNames {
		r.ask(named("topic", name), nil)
	}
	for _, t := range req.Topics {
		if trash.IsPurge(&t) {
			r.ask(named("topic", r.topicName("", t.TopicID)), func(res *resource) { res.value("trash", "empty") })
			continue
		}
		r.ask(named("topic", r.topicName(orEmpty(t.Topic), t.TopicID)), nil)
	}
}, func(r *Record, resp *kmsg.DeleteTopicsResponse) {
	for _, t := range resp.Topics {
		k := named("topic", r.topicName(orEmpty(t.Topic), t.TopicID))
		// If this node did not know the topic when the request arrived, the audit record lists the
		// topic under its id instead of its name.
		if byID := named("topic", metadata.UUID(t.TopicID).String()); len(r.waiting[byID]) > 0 {
			k = byID
		}
		r.answer(k, t.ErrorCode, func(res *resource) { res.topicID(t.TopicID) })
	}
})

// NewPartitions defines how to audit CreatePartitions.
var NewPartitions = kind(func(r *Record, req *kmsg.CreatePartitionsRequest) {
	if req.ValidateOnly {
		return
	}
	for _, t := range req.Topics {
		r.ask(named("topic", t.Topic), func(res *resource) {
			res.number("partitions", int64(t.Count))
			if len(t.Assignment) > 0 {
				res.value("replicas", list(t.Assignment, ",", func(a kmsg.CreatePartitionsRequestTopicAssignment) string {
					return list(a.Replicas, ":", id)
				}))
			}
		})
	}
}, func(r *Record, resp *kmsg.CreatePartitionsResponse) {
	for _, t := range resp.Topics {
		r.answer(named("topic", t.Topic), t.ErrorCode, nil)
	}
})

// Reassignments defines how to audit AlterPartitionReassignments.
var Reassignments = kind(func(r *Record, req *kmsg.AlterPartitionAssignmentsRequest) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r.ask(partition(t.Topic, p.Partition), func(res *resource) {
				if p.Replicas == nil {
					res.value("cancel", "true")
					return
				}
				res.value("replicas", list(p.Replicas, ":", id))
			})
		}
	}
}, func(r *Record, resp *kmsg.AlterPartitionAssignmentsResponse) {
	r.refuseRest(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.answer(partition(t.Topic, p.Partition), p.ErrorCode, nil)
		}
	}
})

// Elections defines how to audit ElectLeaders. If the request is for all partitions, the audit
// record names the cluster, and each partition that needed an election.
var Elections = kind(func(r *Record, req *kmsg.ElectLeadersRequest) {
	describe := func(res *resource) {
		res.value("election", nameOf(req.ElectionType, map[int8]string{0: "preferred", 1: "unclean"}))
	}
	if req.Topics == nil {
		r.ask(cluster, describe)
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r.ask(partition(t.Topic, p), describe)
		}
	}
}, func(r *Record, resp *kmsg.ElectLeadersResponse) {
	r.refuseRest(resp.ErrorCode)
	all := len(r.waiting[cluster]) > 0
	if all {
		r.answer(cluster, resp.ErrorCode, nil)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if !all || p.ErrorCode != kerr.ElectionNotNeeded.Code {
				r.answer(partition(t.Topic, p.Partition), p.ErrorCode, nil)
			}
		}
	}
})

// nameOf returns the name of a protocol enum value, or its number if the value is unknown.
func nameOf[N ~int8](n N, names map[N]string) string {
	if name, ok := names[n]; ok {
		return name
	}
	return strconv.Itoa(int(n))
}

// LogDirs defines how to audit AlterReplicaLogDirs.
var LogDirs = kind(func(r *Record, req *kmsg.AlterReplicaLogDirsRequest) {
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				r.ask(partition(t.Topic, p), func(res *resource) { res.value("directory", d.Dir) })
			}
		}
	}
}, func(r *Record, resp *kmsg.AlterReplicaLogDirsResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.answer(partition(t.Topic, p.Partition), p.ErrorCode, nil)
		}
	}
})

// DeletedRecords defines how to audit DeleteRecords.
var DeletedRecords = kind(func(r *Record, req *kmsg.DeleteRecordsRequest) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			r.ask(partition(t.Topic, p.Partition), func(res *resource) { res.number("before_offset", p.Offset) })
		}
	}
}, func(r *Record, resp *kmsg.DeleteRecordsResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.answer(partition(t.Topic, p.Partition), p.ErrorCode, func(res *resource) {
				if p.ErrorCode == 0 {
					res.number("start_offset", p.LowWatermark)
				}
			})
		}
	}
})

// Markers defines how to audit WriteTxnMarkers, with which an administrator aborts a transaction.
// The caller must not use it for requests from transaction coordinators.
var Markers = kind(func(r *Record, req *kmsg.WriteTxnMarkersRequest) {
	for _, m := range req.Markers {
		marker := "abort"
		if m.Committed {
			marker = "commit"
		}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				r.ask(partition(t.Topic, p), func(res *resource) {
					res.value("marker", marker)
					res.number("producer_id", m.ProducerID)
					res.number("producer_epoch", int64(m.ProducerEpoch))
				})
			}
		}
	}
}, func(r *Record, resp *kmsg.WriteTxnMarkersResponse) {
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				r.answer(partition(t.Topic, p.Partition), p.ErrorCode, nil)
			}
		}
	}
})
