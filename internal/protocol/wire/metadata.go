package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// MetadataResponse is a Metadata response with pre-encoded partition lists, which many responses
// can share.
type MetadataResponse struct {
	kmsg.MetadataResponse // The embedded response supplies all fields except Topics.
	Topics                []MetadataTopic
}

// MetadataTopic is a topic of a MetadataResponse.
type MetadataTopic struct {
	Name                 *string
	ID                   [16]byte
	ErrorCode            int16
	IsInternal           bool
	AuthorizedOperations int32
	Partitions           *MetadataPartitions // Partitions is nil if there are no partitions.
}

// MetadataPartitions is the encoded partitions of a topic. It is immutable.
type MetadataPartitions struct {
	encoded []byte
	// Failed has one entry for each partition with an error, so that the server can count the
	// errors without decoding.
	Failed []struct{ ErrorCode int16 }
}

// MetadataPartitionsVersion returns the lowest version of Metadata whose partitions are encoded
// exactly as in the given version. Versions with the same result can share encoded partitions.
func MetadataPartitionsVersion(version int16) int16 {
	switch version {
	case 2, 3, 4:
		return 1
	case 8:
		return 7
	case 10, 11, 12, 13:
		return 9
	}
	return version
}

// EncodeMetadataPartitions encodes the partitions 0 to count-1 of a topic.
func EncodeMetadataPartitions(version int16, count int, partition func(id int) kmsg.MetadataResponseTopicPartition) *MetadataPartitions {
	const usualBytes = 42 // This is the encoded size of a partition with three replicas.
	all := &MetadataPartitions{}
	w := newMetadataWriter(make([]byte, 0, 4+count*usualBytes), version)
	w.arrayLen(count)
	for id := range count {
		p := partition(id)
		w.partition(&p)
		if p.ErrorCode != 0 {
			all.Failed = append(all.Failed, struct{ ErrorCode int16 }{p.ErrorCode})
		}
	}
	all.encoded = w.b
	return all
}

// UsualSize estimates the encoded size of a response, for choosing its initial buffer.
func UsualSize(resp kmsg.Response) int {
	const ofResponse, ofBroker, ofTopic = 1 << 10, 128, 32
	r, ok := resp.(*MetadataResponse)
	if !ok {
		return ofResponse
	}
	size := ofResponse + len(r.Brokers)*ofBroker + len(r.Topics)*ofTopic
	for i := range r.Topics {
		if t := &r.Topics[i]; t.Partitions != nil {
			size += len(*t.Name) + len(t.Partitions.encoded)
		}
	}
	return size
}

// AppendTo appends the body of the response. Like kmsg, it returns nil if a string is too long.
func (r *MetadataResponse) AppendTo(dst []byte) []byte {
	w := newMetadataWriter(dst, r.Version)
	if w.version >= 3 {
		w.int32(r.ThrottleMillis)
	}
	w.arrayLen(len(r.Brokers))
	for i := range r.Brokers {
		w.broker(&r.Brokers[i])
	}
	if w.version >= 2 {
		w.checkedStr(r.ClusterID)
	}
	if w.version >= 1 {
		w.int32(r.ControllerID)
	}
	w.arrayLen(len(r.Topics))
	for i := range r.Topics {
		w.topic(&r.Topics[i])
	}
	if w.version >= 8 && w.version <= 10 {
		w.int32(r.AuthorizedOperations)
	}
	if w.version >= 13 {
		w.int16(r.ErrorCode)
	}
	w.noTags()
	if w.tooLong {
		return nil
	}
	return w.b
}

type metadataWriter struct {
	encoder
	version int16
	tooLong bool
}

func newMetadataWriter(dst []byte, version int16) metadataWriter {
	return metadataWriter{encoder: encoder{b: dst, flexible: version >= 9}, version: version}
}

func (w *metadataWriter) broker(b *kmsg.MetadataResponseBroker) {
	w.int32(b.NodeID)
	w.checkedStr(&b.Host)
	w.int32(b.Port)
	if w.version >= 1 {
		w.checkedStr(b.Rack)
	}
	w.noTags()
}

func (w *metadataWriter) topic(t *MetadataTopic) {
	w.int16(t.ErrorCode)
	if t.Name == nil && w.version < 12 {
		w.str("")
	} else {
		w.checkedStr(t.Name)
	}
	if w.version >= 10 {
		w.b = append(w.b, t.ID[:]...)
	}
	if w.version >= 1 {
		w.bool(t.IsInternal)
	}
	if t.Partitions == nil {
		w.arrayLen(0)
	} else {
		w.b = append(w.b, t.Partitions.encoded...)
	}
	if w.version >= 8 {
		w.int32(t.AuthorizedOperations)
	}
	w.noTags()
}

func (w *metadataWriter) partition(p *kmsg.MetadataResponseTopicPartition) {
	w.int16(p.ErrorCode)
	w.int32(p.Partition)
	w.int32(p.Leader)
	if w.version >= 7 {
		w.int32(p.LeaderEpoch)
	}
	w.int32s(p.Replicas)
	w.int32s(p.ISR)
	if w.version >= 5 {
		w.int32s(p.OfflineReplicas)
	}
	w.noTags()
}

func (w *metadataWriter) checkedStr(s *string) {
	if s != nil && len(*s) > MaxStringBytes {
		w.tooLong = true
	}
	w.nullableStr(s)
}
