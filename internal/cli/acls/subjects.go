package acls

import (
	"strings"

	"gregor/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// subjectPattern returns the resource pattern for --subject. The ACLs of schema subjects are stored
// as topic ACLs whose names start with acl.SubjectPrefix.
func subjectPattern(subject string, t kmsg.ACLResourcePatternType) pattern {
	// The prefix ":.:" names the registry's default context, and is optional.
	subject = strings.TrimPrefix(strings.TrimSpace(subject), ":.:")
	if subject == "*" {
		return pattern{kmsg.ACLResourceTypeTopic, acl.SubjectPrefix, kmsg.ACLResourcePatternTypePrefixed}
	}
	return pattern{kmsg.ACLResourceTypeTopic, acl.SubjectPrefix + subject, t}
}
