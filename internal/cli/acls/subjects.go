package acls

import (
	"strings"

	"gregor/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// subjectPattern returns the pattern of topics that --subject stands for.
func subjectPattern(subject string, t kmsg.ACLResourcePatternType) pattern {
	subject = strings.TrimPrefix(strings.TrimSpace(subject), ":.:") // the default context
	if subject == "*" {
		return pattern{kmsg.ACLResourceTypeTopic, acl.SubjectPrefix, kmsg.ACLResourcePatternTypePrefixed}
	}
	return pattern{kmsg.ACLResourceTypeTopic, acl.SubjectPrefix + subject, t}
}
