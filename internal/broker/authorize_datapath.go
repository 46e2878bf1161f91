package broker

import (
	"gregor/internal/auth/acl"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce asks for each topic on its own, as Fetch does, so that a permission costs no memory.

// mayUseTransaction returns an error if there are records of a transaction whose id the client may not write to.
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

// permission is the last topic that a connection was allowed to write to. It holds until the ACLs change.
type permission struct {
	acls      *acl.Index
	principal string
	topic     []byte // the name, because a restored topic may have an old id under another name
}

// mayWrite reports whether the client may write to a topic. It is true for an id that does not exist, which is answered as such.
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
