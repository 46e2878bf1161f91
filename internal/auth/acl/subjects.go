package acl

import (
	"strings"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SubjectPrefix makes a topic's ACL one of a subject of the schema registry. Apache Kafka could not read a resource type of our own. No
// topic has a colon in its name, so these ACLs fit no topic, and no prefix of topics fits them.
const SubjectPrefix = ":subject:"

// TopicOfSubject returns T for the subjects T-key and T-value, and "" for all others. Subjects outside the default context begin with
// a colon, so they have no topic.
func TopicOfSubject(subject string) string {
	topic, ok := strings.CutSuffix(subject, "-value")
	if !ok {
		topic, ok = strings.CutSuffix(subject, "-key")
	}
	if !ok || metadata.ValidateTopicName(topic) != nil {
		return ""
	}
	return topic
}

// AuthorizeSubject decides as if the ACLs of a subject and those of its topic were on one resource.
func (a *Authorizer) AuthorizeSubject(c Client, op kmsg.ACLOperation, subject string) Reason {
	if a.superUsers[c.Principal] {
		return Reason{Allowed: true, superUser: true}
	}
	index := a.index.Load()
	if index == nil {
		return Reason{loading: true}
	}
	d := index.decideSubject(c, op, subject)
	// The registry looks in other contexts for what the default one lacks. So whoever could write :.c:S for want of ACLs could give
	// schemas to the readers of S. The ACLs of S only close that subject; they allow nothing in it.
	if inContext, ok := strings.CutPrefix(subject, ":."); ok && !d.Guarded {
		_, bare, _ := strings.Cut(inContext, ":")
		d.Guarded = index.decideWithTopic(c, op, bare).Guarded
	}
	return a.judge(d)
}

// decideSubject adds two implications to Kafka's. A producer looks schemas up, so Write allows Read. Clients ask for the compatibility
// level, so Read allows DescribeConfigs. As in Kafka, they hold only for ACLs that allow.
func (x *Index) decideSubject(c Client, op kmsg.ACLOperation, subject string) Decision {
	d := x.decideWithTopic(c, op, subject)
	if d.ACL != nil {
		return d
	}
	var implied Decision
	switch op {
	case kmsg.ACLOperationRead:
		implied = x.decideSubject(c, kmsg.ACLOperationWrite, subject)
	case kmsg.ACLOperationDescribeConfigs:
		implied = x.decideSubject(c, kmsg.ACLOperationRead, subject)
	}
	if implied.Allows() {
		return implied
	}
	return d
}

func (x *Index) decideWithTopic(c Client, op kmsg.ACLOperation, subject string) Decision {
	own := x.Decide(c, op, kmsg.ACLResourceTypeTopic, SubjectPrefix+subject)
	topic := TopicOfSubject(subject)
	if own.Denies() || topic == "" {
		return own
	}
	ofTopic := x.Decide(c, op, kmsg.ACLResourceTypeTopic, topic)
	if ofTopic.ACL != nil || !own.Guarded {
		return ofTopic
	}
	return own
}
