package broker

import (
	"context"
	"fmt"
	"sync"

	"gregor/internal/base/health"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// producerIDs assigns producer ids from blocks that the controller allocates to this broker. It
// requests the next block when a tenth of the current one is left, so that clients do not have to
// wait.
type producerIDs struct {
	allocate func(ctx context.Context, done func(start int64, n int32, err error))

	mu         sync.Mutex
	from, to   int64 // the remaining ids of the current block
	spare      idBlock
	requesting bool
	size       int64
	lowest     int64 // ids below lowest are skipped
	waiting    []func(int64, error)
}

type idBlock struct{ from, to int64 }

// next calls done with a new id, which is unique in the cluster, or with an error.
func (p *producerIDs) next(ctx context.Context, done func(int64, error)) {
	p.mu.Lock()
	id, ok := p.take()
	if !ok {
		p.waiting = append(p.waiting, done)
	}
	request := !p.requesting && p.spare.from == p.spare.to && (p.to-p.from) <= p.size/10
	p.requesting = p.requesting || request
	p.mu.Unlock()
	if request {
		p.allocate(ctx, p.allocated)
	}
	if ok {
		done(id, nil)
	}
}

// fill requests a block of ids from the controller if no ids are left and no request is in
// progress.
func (p *producerIDs) fill(ctx context.Context) {
	p.mu.Lock()
	request := !p.requesting && p.from == p.to && p.spare.from == p.spare.to
	p.requesting = p.requesting || request
	p.mu.Unlock()
	if request {
		p.allocate(ctx, p.allocated)
	}
}

// PrepareProducerIDs requests a block of producer ids before the first client needs one. So
// producers can start while the controller is unreachable. It does not wait for the block.
func (b *Broker) PrepareProducerIDs(ctx context.Context) { b.producerIDs.fill(ctx) }

// SkipProducerIDsBelow makes this broker stop assigning producer ids below lowest, because restored
// records may already use these ids.
func (b *Broker) SkipProducerIDsBelow(lowest int64) {
	b.producerIDs.mu.Lock()
	defer b.producerIDs.mu.Unlock()
	b.producerIDs.lowest = max(b.producerIDs.lowest, lowest)
}

func (p *producerIDs) take() (int64, bool) {
	p.from = min(max(p.from, p.lowest), p.to)
	p.spare.from = min(max(p.spare.from, p.lowest), p.spare.to)
	if p.from == p.to {
		p.from, p.to = p.spare.from, p.spare.to
		p.spare = idBlock{}
	}
	if p.from == p.to {
		return 0, false
	}
	p.from++
	return p.from - 1, true
}

func (p *producerIDs) allocated(start int64, n int32, err error) {
	type answer struct {
		done func(int64, error)
		id   int64
		err  error
	}
	p.mu.Lock()
	p.requesting = false
	if err == nil {
		p.spare, p.size = idBlock{start, start + int64(n)}, int64(n)
	}
	var answers []answer
	for len(p.waiting) > 0 {
		id, ok := p.take()
		if !ok {
			break
		}
		answers = append(answers, answer{p.waiting[0], id, nil})
		p.waiting = p.waiting[1:]
	}
	// The remaining clients get an error and must retry, because the allocation failed or the new
	// block is already used up.
	for _, w := range p.waiting {
		if err == nil {
			err = fmt.Errorf("all %d producer ids of the new block are used; retry", n)
		}
		answers = append(answers, answer{w, -1, err})
	}
	p.waiting = nil
	p.mu.Unlock()
	for _, a := range answers {
		a.done(a.id, a.err)
	}
}

// allocateProducerIDs requests a block of producer ids from the controller (KIP-730).
func (b *Broker) allocateProducerIDs(ctx context.Context, done func(start int64, n int32, err error)) {
	req := request.NewAllocateProducerIDs(b.nodeID, -1)
	if self := b.image().Broker(b.nodeID); self != nil {
		req.BrokerEpoch = self.Epoch
	}
	b.controller.Do(ctx, Caller{Principal: "User:gregor"}, req, func(r kmsg.Response) {
		resp, ok := r.(*kmsg.AllocateProducerIDsResponse)
		switch {
		case !ok:
			done(0, 0, fmt.Errorf("controller answered AllocateProducerIds with %T", r))
		case resp.ErrorCode != 0:
			b.log.Warn("controller refused to allocate producer ids", "error", kerr.ErrorForCode(resp.ErrorCode).Error())
			b.failures.Note(health.ControllerRefuses, "producer ids", kerr.ErrorForCode(resp.ErrorCode).Error())
			done(0, 0, kerr.ErrorForCode(resp.ErrorCode))
		case resp.ProducerIDLen <= 0 || resp.ProducerIDStart < 0:
			done(0, 0, fmt.Errorf("controller allocated an invalid block of producer ids: %d from %d",
				resp.ProducerIDLen, resp.ProducerIDStart))
		default:
			b.failures.Clear(health.ControllerRefuses, "producer ids")
			done(resp.ProducerIDStart, resp.ProducerIDLen, nil)
		}
	})
}
