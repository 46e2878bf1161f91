package metadata

import (
	"crypto/sha256"
	"fmt"
	"time"

	"gregor/internal/base/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mirrorTag is the tagged field by which a request says that a mirror has sent it. It has the
// mirror's name, and is known in CreatePartitions, CreateAcls and OffsetCommit.
const mirrorTag = 26600

// SetMirror marks a request as sent by a mirror.
func SetMirror(tags *kmsg.Tags, mirror string) { tags.Set(mirrorTag, []byte(mirror)) }

// NewMirrorGrowth returns the request with which a mirror adds partitions to its topic. A restore
// gives its label as the mirror's name.
func NewMirrorGrowth(mirror, topic string, count int32, timeout time.Duration) *kmsg.CreatePartitionsRequest {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = int32(timeout.Milliseconds())
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: count}}
	SetMirror(&req.UnknownTags, mirror)
	return req
}

// MirrorIn returns the name of the mirror that has sent a request, or "".
func MirrorIn(tags *kmsg.Tags) string {
	name, _ := tagged.Value(tags, mirrorTag)
	return string(name)
}

// MirrorPlaceholder returns a denial for a user that nobody is, without an id. It stands in for the
// permissions that a copy does not have yet, or has lost. With allow.everyone.if.no.acl.found=true,
// a topic without any ACL would be open to everybody.
func MirrorPlaceholder(topic string) AccessControlEntryRecord {
	return AccessControlEntryRecord{
		ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: topic, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: "User:gregor-mirror-placeholder", Host: "*",
		Operation: int8(kmsg.ACLOperationAll), PermissionType: int8(kmsg.ACLPermissionTypeDeny),
	}
}

// MirroredACLID returns the id that an ACL gets if a mirror creates it. All other ACLs have random
// ids. So a mirror can tell its copies from the ACLs of operators, and removes only the former.
func MirroredACLID(mirror string, r *AccessControlEntryRecord) UUID {
	text := fmt.Appendf(nil, "%q %d %q %d %q %q %d %d",
		mirror, r.ResourceType, r.ResourceName, r.PatternType, r.Principal, r.Host, r.Operation, r.PermissionType)
	sum := sha256.Sum256(text)
	return UUID(sum[:len(UUID{})])
}
