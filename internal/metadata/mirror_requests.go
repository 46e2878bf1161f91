package metadata

import (
	"crypto/sha256"
	"fmt"

	"gregor/internal/base/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mirrorTag is the tagged field by which a request says that a mirror has sent it. It has the
// mirror's name, and is known in CreatePartitions, CreateAcls and OffsetCommit.
const mirrorTag = 26600

// SetMirror marks a request as sent by a mirror.
func SetMirror(tags *kmsg.Tags, mirror string) { tags.Set(mirrorTag, []byte(mirror)) }

// MirrorIn returns the name of the mirror that has sent a request, or "".
func MirrorIn(tags *kmsg.Tags) string {
	name, _ := tagged.Value(tags, mirrorTag)
	return string(name)
}

// MirroredACLID returns the id that an ACL gets if a mirror creates it. All other ACLs have random
// ids. So a mirror can tell its copies from the ACLs of operators, and removes only the former.
func MirroredACLID(mirror string, r *AccessControlEntryRecord) UUID {
	text := fmt.Appendf(nil, "%q %d %q %d %q %q %d %d",
		mirror, r.ResourceType, r.ResourceName, r.PatternType, r.Principal, r.Host, r.Operation, r.PermissionType)
	sum := sha256.Sum256(text)
	return UUID(sum[:len(UUID{})])
}
