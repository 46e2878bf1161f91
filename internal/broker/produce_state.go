package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/network/quota"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// produceState is a Produce request with the state of its processing. It is the body of its own [server.Request]. If it is
// answered before its handler returns, which is usual for partitions with one replica, it is reused for another
// request, which then allocates nothing.
type produceState struct {
	kmsg.ProduceRequest
	memory  int // size of the decoded request in bytes
	request server.Request
	resp    kmsg.ProduceResponse
	b       *Broker

	timeout     time.Duration
	unwritten   atomic.Int32      // partitions that are postponed or being verified, plus one until the handler has gone through all partitions
	openings    []replica.Opening // batches whose transaction must be verified
	uncommitted atomic.Int32      // partitions that are not committed, plus one until all are written
	counted     time.Time         // when the request was charged to the produce quota
	room        float64           // bytes that the quota allows after this request
	postponing  bool              // the batches are appended together with the batches of the following requests
	caughtUp    bool              // validate has already caught up with the schema registry for this request
	shared      bool              // a callback may use this struct after the response, so it must not be reused

	mu    sync.Mutex // guards waits, timer, and resp.Brokers until all is written
	waits []commitWait
	timer *time.Timer
}

// newProduceState returns a finished request to reuse, or a new one.
func (b *Broker) newProduceState() kmsg.Request {
	if p, ok := b.produces.Get().(*produceState); ok {
		return p
	}
	return &produceState{b: b}
}

// maxReused is the largest decoded request that is kept for reuse, in bytes.
const maxReused = 16 << 10

// reuse makes p available for another request. The caller has answered p and must not use it again.
func (p *produceState) reuse() {
	if p.shared || p.memory > maxReused {
		return
	}
	for i := range p.Topics { // do not keep the request's frame, which may be large
		t := &p.Topics[i]
		t.Topic, p.resp.Topics[i].Topic = "", ""
		for j := range t.Partitions {
			t.Partitions[j].Records = nil
		}
	}
	p.request, p.resp.Brokers = server.Request{}, nil
	p.b.produces.Put(p)
}

// Carrier implements [server.SelfDecoder].
func (p *produceState) Carrier() *server.Request { return &p.request }

// Decode implements [server.SelfDecoder]. A transactional batch may be written after the handler returns, when the
// coordinator has answered. So it needs a frame of its own instead of the reader's buffer.
func (p *produceState) Decode(body []byte, frame *wire.Frame) (err error) {
	p.memory, err = wire.DecodeProduce(&p.ProduceRequest, body)
	if err == nil && p.TransactionID != nil && frame.Borrowed() {
		at := len(frame.Bytes) - len(body)
		frame.Own()
		_, err = wire.DecodeProduce(&p.ProduceRequest, frame.Bytes[at:])
	}
	frame.Charge(p.memory)
	return err
}

// connState is the broker's state for one connection.
type connState struct {
	gaps      sequenceGaps
	produced  quota.Account
	writable  permission
	postponed *postponedAppends // batches waiting to be appended together, or nil
	commits   commitSeries      // decides which offset commits are audited
}

func (p *produceState) conn() *connState { return p.request.Conn.State.(*connState) }
