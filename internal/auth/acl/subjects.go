package acl

import (
	"strings"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SubjectPrefix begins the resource name of an ACL for a schema registry subject. These ACLs are
// stored as topic ACLs, because Apache Kafka could not read a new resource type. Topic names cannot
// contain a colon. So a subject's ACL never matches a topic, and an ACL for a topic prefix never
// matches a subject.
const SubjectPrefix = ":subject:"

// TopicOfSubject returns T for the subjects T-key and T-value, and "" for all others. Subjects
// outside the default context begin with a colon, so they have no topic.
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

// AuthorizeSubject decides whether the client may perform op on a schema registry subject. It
// combines the ACLs of the subject and of the subject's topic as if they were on one resource.
func (a *Authorizer) AuthorizeSubject(c Client, op kmsg.ACLOperation, subject string) Reason {
	if a.superUsers[c.Principal] {
		return Reason{Allowed: true, superUser: true}
	}
	index := a.index.Load()
	if index == nil {
		return Reason{loading: true}
	}
	d := index.decideSubject(c, op, subject)
	// If the default context lacks a schema, the registry searches the other contexts. So readers
	// of subject S can receive schemas that were registered under ":.ctx:S".
	//
	// Suppose that S has ACLs and ":.ctx:S" has none. With allow.everyone.if.no.acl.found, anyone
	// could then plant schemas for the readers of S. So ignore that setting for ":.ctx:S" whenever
	// S has ACLs. The ACLs of S do not grant access to ":.ctx:S".
	if inContext, ok := strings.CutPrefix(subject, ":."); ok && !d.Guarded {
		_, bare, _ := strings.Cut(inContext, ":")
		d.Guarded = index.decideWithTopic(c, op, bare).Guarded
	}
	return a.judge(d)
}

// decideSubject evaluates the ACLs of a subject and of its topic, with two implied operations.
// Write implies Read, because producers look up schemas. Read implies DescribeConfigs, because
// clients read the compatibility level. As in Kafka, only ALLOW ACLs imply other operations.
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
