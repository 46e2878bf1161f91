package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// metadataEndTag is the tagged field of BrokerHeartbeat with which a broker asks where the metadata
// log ends. It is empty in the request. Apache Kafka and controllers in ZooKeeper mode ignore it.
const metadataEndTag = 26511

// MetadataEnd is the last record that a controller has appended. It may not be committed yet.
type MetadataEnd struct {
	Offset int64
	Epoch  int32 // Epoch is the controller's leader epoch.
}

// AskForMetadataEnd makes a heartbeat ask for the end of the metadata log.
func AskForMetadataEnd(tags *kmsg.Tags) { tags.Set(metadataEndTag, []byte{}) }

// AsksForMetadataEnd reports whether a heartbeat asks for the end of the metadata log.
func AsksForMetadataEnd(tags *kmsg.Tags) bool { return tagged.Has(tags, metadataEndTag) }

// SetMetadataEnd adds the end of the metadata log to the tags of a heartbeat response.
func SetMetadataEnd(tags *kmsg.Tags, end MetadataEnd) {
	value := binary.BigEndian.AppendUint64(nil, uint64(end.Offset))
	tags.Set(metadataEndTag, binary.BigEndian.AppendUint32(value, uint32(end.Epoch)))
}

// MetadataEndOf returns the end of the metadata log from a heartbeat response, or nil if the
// response lacks it.
func MetadataEndOf(tags *kmsg.Tags) *MetadataEnd {
	value, _ := tagged.Value(tags, metadataEndTag)
	if len(value) < 12 {
		return nil
	}
	return &MetadataEnd{Offset: int64(binary.BigEndian.Uint64(value)), Epoch: int32(binary.BigEndian.Uint32(value[8:]))}
}
