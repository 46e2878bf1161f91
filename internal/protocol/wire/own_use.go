package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// ownUseTag is a private tagged field of a group, and is always empty. In a response it says that
// clients of this cluster have used the group for a topic that a mirror copies. The group's offsets
// otherwise look like those that the mirror has copied.
//
// OffsetFetch has the field only if its request has it too, because the answer takes a look at each
// offset. DescribeShareGroupOffsets needs no such question.
const ownUseTag = 26611

// SetOwnUse adds the field to the tags of a group.
func SetOwnUse(tags *kmsg.Tags) { tags.Set(ownUseTag, nil) }

// HasOwnUse reports whether the tags of a group have the field.
func HasOwnUse(tags *kmsg.Tags) bool { return tagged.Has(tags, ownUseTag) }
