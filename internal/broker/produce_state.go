package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// produceState is a Produce request with the state of its processing. The decoded request and its
// [server.Request] are both fields, so they need only one allocation.
//
// The struct is reused for a later request, unless a callback may still run after the response.
type produceState struct {
	kmsg.ProduceRequest
	memory  int // size of the decoded request in bytes
	request server.Request
	resp    kmsg.ProduceResponse
	b       *Broker

	timeout    time.Duration
	converting time.Duration // the time spent on old message sets, including waits
	// unwritten counts the batches that are not yet in their logs, because they are queued or wait
	// for the transaction coordinator. The handler holds one extra count while it loops over the
	// partitions, so that the counter cannot reach zero too early.
	unwritten atomic.Int32
	openings  []replica.Opening // batches whose transaction must be verified
	// uncommitted counts the batches that wait to be replicated. One extra count is held until all
	// batches are written, so that the counter cannot reach zero too early.
	uncommitted atomic.Int32
	counted     time.Time // when the request was charged to the produce quota
	room        float64   // bytes that the quota allows after this request
	// postponing is set if the batches are queued, to be appended together with those of the
	// connection's next requests.
	postponing bool
	// caughtUp is set once this request has waited for the registry's latest schemas.
	caughtUp bool
	shared   bool // a callback may use this struct after the response, so it must not be reused

	// mu guards waits, timer and isTimed, and until all batches are written also resp.Brokers.
	mu    sync.Mutex
	waits []commitWait
	// timer calls onExpiry. It is kept for reuse; isTimed says whether this request uses it.
	timer    *time.Timer
	isTimed  bool
	onExpiry func() // the method value of expire, allocated only once
}

// newProduceState returns a produceState from the pool, or allocates one if the pool is empty.
func (b *Broker) newProduceState() kmsg.Request {
	if p, ok := b.produces.Get().(*produceState); ok {
		return p
	}
	p := &produceState{b: b}
	p.onExpiry = p.expire
	return p
}

// maxReused is the largest decoded request that is kept for reuse, in bytes.
const maxReused = 16 << 10

// reuse makes p available for another request. The caller has answered p and must not use it again.
func (p *produceState) reuse() {
	if p.shared || p.memory > maxReused {
		return
	}
	// The closing of the connection calls expire, but only if it precedes the response. It cancels
	// the context first. So if the context is still alive now, expire is not called.
	if p.isTimed && p.request.Conn.Context().Err() != nil {
		return
	}
	clear(p.waits)
	p.waits, p.isTimed = p.waits[:0], false
	p.forgetBuffer()
	for i := range p.resp.Topics {
		p.resp.Topics[i].Topic = ""
	}
	p.request, p.resp.Brokers = server.Request{}, nil
	p.b.produces.Put(p)
}

// forgetBuffer drops the request's references into its buffer, which may be large. Any one of them
// would keep the whole buffer from being collected.
func (p *produceState) forgetBuffer() {
	p.TransactionID, p.openings = nil, nil
	for i := range p.Topics {
		t := &p.Topics[i]
		t.Topic = ""
		for j := range t.Partitions {
			t.Partitions[j].Records = nil
		}
	}
}

// Carrier implements [server.SelfDecoder].
func (p *produceState) Carrier() *server.Request { return &p.request }

// Decode implements [server.SelfDecoder]. It copies a transactional request out of the connection's
// read buffer. The request's batches may have to wait for the transaction coordinator, and by then
// the buffer may have been reused.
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
	accounts  quotaAccounts
	writable  permission
	postponed *postponedAppends // batches waiting to be appended together, or nil
	commits   commitSeries      // decides which offset commits are audited
}

func (p *produceState) conn() *connState { return p.request.Conn.State.(*connState) }
