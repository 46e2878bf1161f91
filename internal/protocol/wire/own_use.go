package wire

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// ownUseTag is a private tagged field of a group. A mirror uses it to learn whether clients of this
// cluster have used the group, whose offsets otherwise look like copied ones. The field is empty in
// a request, and a response has it only if the request has:
//   - In OffsetFetch it is empty, and says that a client has committed an offset for a copy.
//   - In DescribeShareGroupOffsets it has the time at which the group last had a running member.
const ownUseTag = 26611

// SetOwnUse adds the field to the tags of a group.
func SetOwnUse(tags *kmsg.Tags) { tags.Set(ownUseTag, nil) }

// HasOwnUse reports whether the tags of a group have the field.
func HasOwnUse(tags *kmsg.Tags) bool { return tagged.Has(tags, ownUseTag) }

// SetLastUse adds the field to the tags of a share group, with a time in milliseconds.
func SetLastUse(tags *kmsg.Tags, ms int64) {
	tags.Set(ownUseTag, binary.BigEndian.AppendUint64(nil, uint64(ms)))
}

// LastUse returns that time, or 0.
func LastUse(tags *kmsg.Tags) (ms int64) {
	value, _ := tagged.Value(tags, ownUseTag)
	if len(value) != binary.Size(ms) {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value))
}
