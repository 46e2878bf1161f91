package broker

import (
	"gregor/internal/auth/acl"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce, like Fetch, checks the permission for each topic in its handler, because an
// [authorize.Rule] would allocate for every request.

// mayUseTransaction returns an error if the request contains a transactional batch and the client
// lacks Write on the transactional id.
func (p *produceState) mayUseTransaction() *kerr.Error {
	if p.b.authorizer == nil || p.TransactionID == nil {
		return nil
	}
	for i := range p.Topics {
		for j := range p.Topics[i].Partitions {
			if batch, _, err := record.Next(p.Topics[i].Partitions[j].Records); err != nil || !batch.IsTransactional() {
				continue
			}
			if p.b.caller(&p.request).May(toWrite, transactionals, *p.TransactionID) {
				return nil
			}
			return kerr.TransactionalIDAuthorizationFailed
		}
	}
	return nil
}

// permission caches the last topic that a connection was allowed to write to. It is valid until the
// ACLs or the principal change.
type permission struct {
	acls      *acl.Index
	principal string
	// topic is the topic's name. Caching by topic id would be unsafe: a topic can be restored from
	// the trash with the same id but a new name, to which other ACLs apply.
	topic []byte
}

// mayWrite reports whether the client may write to a topic. It returns true for an unknown topic
// id, so that the client gets UNKNOWN_TOPIC_ID instead of an authorization error. If the id turns
// out to have a replica on this broker, the permission is checked before the append.
func (p *produceState) mayWrite(t *kmsg.ProduceRequestTopic) bool {
	if p.b.authorizer == nil {
		return true
	}
	name := p.b.topicName(p.Version >= 13, t.Topic, t.TopicID)
	return p.Version >= 13 && name == "" || p.mayWriteNamed(name)
}

func (p *produceState) mayWriteNamed(topic string) bool {
	if p.b.authorizer == nil {
		return true
	}
	// The ACL index is immutable, and is loaded before the check. If the ACLs change during the
	// check, the result is cached under the old index, and the next request checks again.
	last, acls, principal := &p.conn().writable, p.b.authorizer.Index(), p.request.Conn.Principal()
	if last.acls == acls && last.principal == principal && string(last.topic) == topic {
		return true
	}
	if !p.b.mayWriteTo(p.b.caller(&p.request), topic) {
		return false
	}
	*last = permission{acls, principal, append(last.topic[:0], topic...)}
	return true
}
