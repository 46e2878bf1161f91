package broker

import (
	"gregor/internal/auth/acl"
	"gregor/internal/record"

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
	id        [16]byte // as in the request, which has either this or the name
	topic     []byte
}

// mayWrite reports whether the client may write to a topic. It is true for an id that does not exist, which is answered as such.
func (p *produceState) mayWrite(t *kmsg.ProduceRequestTopic) bool {
	if p.b.authorizer == nil {
		return true
	}
	last, acls, principal := &p.conn().writable, p.b.authorizer.Index(), p.request.Conn.Principal()
	if last.acls == acls && last.principal == principal && last.id == t.TopicID && string(last.topic) == t.Topic {
		return true
	}
	name := p.b.topicName(p.Version >= 13, t.Topic, t.TopicID)
	if p.Version >= 13 && name == "" {
		return true
	}
	if !p.b.mayWriteTo(p.b.caller(&p.request), name) {
		return false
	}
	*last = permission{acls, principal, t.TopicID, append(last.topic[:0], t.Topic...)}
	return true
}
