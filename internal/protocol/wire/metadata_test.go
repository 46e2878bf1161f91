package wire

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMetadataResponsesHaveTheBytesOfKmsg(t *testing.T) {
	want := kmsg.MetadataResponse{
		ThrottleMillis: 7, ClusterID: new("cluster"), ControllerID: 2, AuthorizedOperations: 88, ErrorCode: 129,
		Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "a", Port: 9092}, {NodeID: 2, Host: "b", Port: 9093, Rack: new("east")}},
		Topics: []kmsg.MetadataResponseTopic{
			{ErrorCode: 100, TopicID: [16]byte{9}},
			{Topic: new("orders"), TopicID: [16]byte{1}, IsInternal: true,
				AuthorizedOperations: 24, Partitions: []kmsg.MetadataResponseTopicPartition{
					{Leader: 2, LeaderEpoch: 4, Replicas: []int32{1, 2, 3}, ISR: []int32{2, 1}, OfflineReplicas: []int32{3}},
					{Partition: 1, ErrorCode: 5, Leader: -1, Replicas: []int32{3}},
				}},
			{Topic: new("wide"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 200)},
		},
	}
	for version := range want.MaxVersion() + 1 {
		want.Version = version
		got := &MetadataResponse{MetadataResponse: want}
		for _, from := range want.Topics {
			topic := MetadataTopic{
				Name: from.Topic, ID: from.TopicID, ErrorCode: from.ErrorCode,
				IsInternal: from.IsInternal, AuthorizedOperations: from.AuthorizedOperations,
			}
			if from.Partitions != nil {
				partition := func(id int) kmsg.MetadataResponseTopicPartition { return from.Partitions[id] }
				topic.Partitions = EncodeMetadataPartitions(MetadataPartitionsVersion(version), len(from.Partitions), partition)
			}
			got.Topics = append(got.Topics, topic)
		}
		frame := AppendResponse(nil, 3, got)
		if !bytes.Equal(frame, AppendResponse(nil, 3, &want)) {
			t.Errorf("version %d differs from kmsg", version)
		}
		if room := UsualSize(got); room < len(frame) {
			t.Errorf("version %d: a buffer of %d bytes for a response of %d", version, room, len(frame))
		}
		if failed := got.Topics[1].Partitions.Failed; len(failed) != 1 || failed[0].ErrorCode != 5 {
			t.Errorf("version %d: the failed partitions are %v", version, failed)
		}
		got.Topics[0].Name = new(strings.Repeat("x", MaxStringBytes+1))
		if AppendResponse(nil, 3, got) != nil || !strings.Contains(TooLong(got).Error(), "Name") {
			t.Errorf("version %d: a name that is too long is not refused by its field", version)
		}
	}
}
