package wire

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// metadataOffsetTag is a private tagged field with the offset up to which a node has applied the
// metadata log. It lets a broker or a tool wait until a change has reached that node. Apache Kafka
// ignores unknown tags.
const metadataOffsetTag = 26484

// SetMetadataOffset adds a tagged field with the offset up to which a node has applied the metadata
// log.
func SetMetadataOffset(tags *kmsg.Tags, offset int64) {
	tags.Set(metadataOffsetTag, binary.BigEndian.AppendUint64(nil, uint64(offset)))
}

// MetadataOffset returns the offset that SetMetadataOffset has stored in tags, or -1 if the field
// is absent.
func MetadataOffset(tags *kmsg.Tags) int64 {
	value, _ := tagged.Value(tags, metadataOffsetTag)
	if len(value) != 8 {
		return -1
	}
	return int64(binary.BigEndian.Uint64(value))
}
