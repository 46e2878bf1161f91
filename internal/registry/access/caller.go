package access

import (
	"errors"
	"fmt"

	"gregor/internal/auth/acl"
	"gregor/internal/base/words"
	"gregor/internal/registry"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// caller is the client of one request. It is a [registry.Caller].
type caller struct {
	acl.Client
	guard *Guard
	port  uint16
	token string // the id of the delegation token that the client logged in with, if any
}

// operations maps each registry operation to the ACL operation that it requires. Permissions on the
// whole registry are ACLs on the cluster resource. Kafka's tools cannot grant Read, Write or Delete
// on that resource, so other operations replace these three.
var operations = [...]struct{ onSubject, onCluster kmsg.ACLOperation }{
	registry.Describe:        {kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribe},
	registry.Read:            {kmsg.ACLOperationRead, kmsg.ACLOperationDescribe},
	registry.Write:           {kmsg.ACLOperationWrite, kmsg.ACLOperationAlterConfigs},
	registry.Delete:          {kmsg.ACLOperationDelete, kmsg.ACLOperationAlterConfigs},
	registry.DescribeConfigs: {kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationDescribeConfigs},
	registry.AlterConfigs:    {kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationAlterConfigs},
}

var errDenied = errors.New("is denied")

// decide asks the authorizer whether the client may perform op on the subject. It also returns the
// ACL operation that op requires.
func (c *caller) decide(op registry.Operation, subject string) (needed kmsg.ACLOperation, reason acl.Reason) {
	authorizer := c.guard.o.Authorizer
	switch {
	case authorizer == nil:
		return needed, acl.Reason{Allowed: true}
	case subject == registry.Whole:
		needed = operations[op].onCluster
		return needed, authorizer.Authorize(c.Client, needed, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	}
	needed = operations[op].onSubject
	return needed, authorizer.AuthorizeSubject(c.Client, needed, subject)
}

func (c *caller) May(op registry.Operation, subject string) bool {
	_, reason := c.decide(op, subject)
	return reason.Allowed
}

func (c *caller) Check(op registry.Operation, subject string) error {
	needed, reason := c.decide(op, subject)
	if reason.Allowed {
		return nil
	}
	operation := acl.OperationName(needed)
	c.denied(operation, subject, reason)
	return fmt.Errorf("%s %w operation %s on %s", c.Principal, errDenied, operation, whereToAllow(subject))
}

func whereToAllow(subject string) string {
	if subject == registry.Whole {
		return "the whole registry; it needs an ACL for --cluster"
	}
	text := fmt.Sprintf("subject '%s'; it needs an ACL for --topic %s", subject, words.Command(acl.SubjectPrefix+subject))
	if topic := acl.TopicOfSubject(subject); topic != "" {
		text += " or --topic " + words.Command(topic)
	}
	return text
}
