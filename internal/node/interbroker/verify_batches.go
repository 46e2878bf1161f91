package interbroker

import (
	"sync"

	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxBatchedTransactions limits the size of one AddPartitionsToTxn request.
const maxBatchedTransactions = 1000

// verifyBatches sends verifications to coordinators that handle one request of a connection at a
// time, as Apache Kafka's do. Pipelined requests would be committed one after the other there. So
// one request to each broker is in flight, and the next one carries all verifications that have
// arrived meanwhile.
type verifyBatches struct {
	links *peer.Links

	mu      sync.Mutex
	waiting map[int32][]question // a broker has an entry while a request to it is in flight
}

// question is a verification that waits for its response. The response may also cover other
// transactions.
type question struct {
	transaction kmsg.AddPartitionsToTxnRequestTransaction
	done        func(*kmsg.AddPartitionsToTxnResponse, error)
}

func newVerifyBatches(links *peer.Links) *verifyBatches {
	return &verifyBatches{links: links, waiting: map[int32][]question{}}
}

func (b *verifyBatches) ask(broker int32, q question) {
	b.mu.Lock()
	waiting, inFlight := b.waiting[broker]
	b.waiting[broker] = append(waiting, q)
	b.mu.Unlock()
	if !inFlight {
		b.sendNext(broker)
	}
}

// sendNext sends the waiting verifications to a broker, and calls itself after the response.
func (b *verifyBatches) sendNext(broker int32) {
	batch := b.take(broker)
	if len(batch) == 0 {
		return
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	for _, q := range batch {
		req.Transactions = append(req.Transactions, q.transaction)
	}
	askOver(b.links, broker, req, func(resp *kmsg.AddPartitionsToTxnResponse, err error) {
		for _, q := range batch {
			q.done(resp, err)
		}
		b.sendNext(broker)
	})
}

// take removes the verifications for the next request. A response identifies them only by their
// transactional id, so a second verification with the same id stays for a later request.
func (b *verifyBatches) take(broker int32) (batch []question) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var rest []question
	taken := map[string]bool{}
	for _, q := range b.waiting[broker] {
		if taken[q.transaction.TransactionalID] || len(batch) == maxBatchedTransactions {
			rest = append(rest, q)
			continue
		}
		taken[q.transaction.TransactionalID] = true
		batch = append(batch, q)
	}
	if len(batch) == 0 {
		delete(b.waiting, broker)
	} else {
		b.waiting[broker] = rest
	}
	return batch
}
