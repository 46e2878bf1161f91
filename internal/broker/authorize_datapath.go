package broker

import (
	"gregor/internal/auth/acl"
	"gregor/internal/record"
	"gregor/internal/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce and Fetch ask for each topic on their own, so that a permission costs no memory.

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

// mayRead reports whether a client may read a topic. It is true for an id that does not exist, which is answered as such.
func (f *fetchState) mayRead(k partitionKey) bool {
	if f.b.authorizer == nil || f.follower != nil {
		return true
	}
	if n := len(f.parts); n > 0 && f.parts[n-1].key.topic == k.topic && f.parts[n-1].key.id == k.id {
		return f.parts[n-1].err != error(kerr.TopicAuthorizationFailed) // the same topic again
	}
	name := f.b.topicName(f.version >= 13, k.topic, k.id)
	return f.version >= 13 && name == "" || f.b.caller(f.r).May(toRead, topics, name)
}

// deniedFetch is the response to a follower's Fetch from a client that may not replicate.
func deniedFetch(req *kmsg.FetchRequest) *wire.FetchResponse {
	resp := &wire.FetchResponse{Version: req.Version}
	for i := range req.Topics {
		t := wire.FetchTopic{Topic: cloneString(req.Topics[i].Topic), TopicID: req.Topics[i].TopicID}
		for j := range req.Topics[i].Partitions {
			p := emptyPartition(req.Topics[i].Partitions[j].Partition)
			p.ErrorCode, p.Aborted = kerr.TopicAuthorizationFailed.Code, []wire.AbortedTransaction{}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}
