package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// metadataEndTag is the tagged field of BrokerHeartbeat with which a broker asks where the metadata log ends. It is empty in the request.
// Controllers of Apache Kafka and of older versions ignore it, and so do those on ZooKeeper.
const metadataEndTag = 26511

// MetadataEnd is the last record that a controller has appended. It may not be committed yet.
type MetadataEnd struct {
	Offset int64
	Epoch  int32 // of the controller
}

// AskForMetadataEnd adds the question to the tags of a heartbeat.
func AskForMetadataEnd(tags *kmsg.Tags) { tags.Set(metadataEndTag, []byte{}) }

// AsksForMetadataEnd reports whether a heartbeat has the question.
func AsksForMetadataEnd(tags *kmsg.Tags) bool { return tagged.Has(tags, metadataEndTag) }

// SetMetadataEnd adds the answer to the tags of a response.
func SetMetadataEnd(tags *kmsg.Tags, end MetadataEnd) {
	value := binary.BigEndian.AppendUint64(nil, uint64(end.Offset))
	tags.Set(metadataEndTag, binary.BigEndian.AppendUint32(value, uint32(end.Epoch)))
}

// MetadataEndOf returns the answer in a response, or nil.
func MetadataEndOf(tags *kmsg.Tags) *MetadataEnd {
	value, _ := tagged.Value(tags, metadataEndTag)
	if len(value) < 12 {
		return nil
	}
	return &MetadataEnd{Offset: int64(binary.BigEndian.Uint64(value)), Epoch: int32(binary.BigEndian.Uint32(value[8:]))}
}
