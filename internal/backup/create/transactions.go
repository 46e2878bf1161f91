package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/backup/archive"
	"gregor/internal/base/words"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const transactionsAtOnce = 1000

// transaction is the last transaction of a producer, as its coordinator describes it.
type transaction struct {
	id      string
	epoch   int16
	startMs int64
	// isUndecided is set if it is open, or if the producer has begun none.
	isUndecided bool
	// lacksMarkers is set if it is committed, but not all its markers are written.
	lacksMarkers bool
}

func (t transaction) isSameAs(other transaction) bool {
	return t.epoch == other.epoch && t.startMs == other.startMs && t.isUndecided == other.isUndecided
}

// transactions has the transactions that the user may describe, by producer id.
type transactions map[int64]transaction

// changedProducers returns the producers that may have ended a transaction between two
// descriptions.
//
// A producer that had ended one transaction and now has an open one may have ended a third in
// between. That is impossible only if the brokers have held back all requests to end one.
func changedProducers(before, after transactions, wasHeld bool) (changed []int64) {
	for producer, now := range after {
		earlier, existed := before[producer]
		hasOnlyBegun := wasHeld && !earlier.isUndecided && now.isUndecided
		if !(existed && earlier.isSameAs(now)) && !hasOnlyBegun {
			changed = append(changed, producer)
		}
	}
	for producer := range before {
		if _, exists := after[producer]; !exists {
			changed = append(changed, producer)
		}
	}
	return changed
}

// settledTransactions is like readTransactions, but returns only when the transactions that it
// describes as committed have all their markers.
func (r *run) settledTransactions(ctx context.Context, view *source.View) (transactions, error) {
	all, err := r.readTransactions(ctx, view)
	if err != nil {
		return nil, err
	}
	pending := maps.Clone(all)
	maps.DeleteFunc(pending, func(_ int64, t transaction) bool { return !t.lacksMarkers })
	if len(pending) == 0 {
		return all, nil
	}
	return all, request.Retry(ctx, admin.RetryTimeout, func() error {
		now, err := r.readTransactions(ctx, view)
		if err != nil {
			return err
		}
		// A producer id can change, and a transaction without a coordinator is not listed.
		byID := map[string]transaction{}
		for _, t := range now {
			byID[t.id] = t
		}
		for producer, t := range pending {
			if later, isListed := byID[t.id]; !isListed || later.lacksMarkers && later.isSameAs(t) {
				return request.Transient(fmt.Errorf("the committed transaction of %q lacks markers; its partitions need leaders", t.id))
			}
			delete(pending, producer)
		}
		return nil
	})
}

// listing has the transactions of one coordinator.
type listing struct {
	transactions
	// isListed has the partitions of __transaction_state that it covers. Only gregor tells them.
	isListed []bool
	tells    bool
}

// readTransactions fails if some have no coordinator, because those may be committed without
// markers.
func (r *run) readTransactions(ctx context.Context, view *source.View) (transactions, error) {
	if r.hidesTransactions {
		return nil, nil
	}
	listings, err := source.AskEach(view.Brokers, func(broker int32) (listing, error) { return r.transactionsOf(ctx, broker) })
	if err != nil {
		return nil, fmt.Errorf("the transactions cannot be described: %w", err)
	}
	all := transactions{}
	hasCoordinator := map[int]bool{}
	allTell := true
	for _, l := range listings {
		maps.Copy(all, l.transactions)
		allTell = allTell && l.tells
		for partition, isListed := range l.isListed {
			hasCoordinator[partition] = hasCoordinator[partition] || isListed
		}
	}
	if !allTell {
		clear(hasCoordinator)
	}
	if topic := view.Topics[ident.TransactionsTopic]; topic != nil && !allTell {
		for partition, leader := range topic.Leaders {
			hasCoordinator[partition] = leader.ID >= 0
		}
	}
	for partition, has := range hasCoordinator {
		if !has {
			return nil, request.Transient(fmt.Errorf("no broker has listed the transactions in %s-%d; that partition needs a leader",
				ident.TransactionsTopic, partition))
		}
	}
	return all, nil
}

func (r *run) transactionsOf(ctx context.Context, broker int32) (l listing, _ error) {
	list := kmsg.NewPtrListTransactionsRequest()
	wire.AskForListedTxnPartitions(list)
	listed, err := list.RequestWith(ctx, r.Client.To(broker))
	if err == nil {
		err = request.Answer(listed.ErrorCode, nil)
	}
	if err != nil {
		return l, err
	}
	l.isListed, l.tells = wire.ListedTxnPartitions(listed)
	l.transactions = transactions{}
	for some := range slices.Chunk(listed.TransactionStates, transactionsAtOnce) {
		req := kmsg.NewPtrDescribeTransactionsRequest()
		for _, t := range some {
			req.TransactionalIDs = append(req.TransactionalIDs, t.TransactionalID)
		}
		resp, err := req.RequestWith(ctx, r.Client.To(broker))
		if err != nil {
			return l, err
		}
		for _, t := range resp.TransactionStates {
			err := request.Answer(t.ErrorCode, nil)
			if errors.Is(err, kerr.TransactionalIDNotFound) || errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
				continue
			}
			if err != nil {
				return l, err
			}
			l.transactions[t.ProducerID] = transaction{
				id: t.TransactionalID, epoch: t.ProducerEpoch, startMs: t.StartTimestamp,
				isUndecided: t.State == "Ongoing" || t.State == "Empty", lacksMarkers: t.State == "PrepareCommit",
			}
		}
	}
	return l, nil
}

// judgeTransactions deals with the producers whose transactions the cut may have split. producers
// are those that the copy has seen at work.
//
// Since KIP-890, a producer's epoch rises with each marker. All markers up to its epoch in c.before
// lie in front of the ends. So its transactions are whole if a restore leaves out the later epochs.
// Nothing tells the transactions of other producers apart, so they are only counted.
func (c *cut) judgeTransactions(g *archive.Generation, producers map[int64]Producer) {
	cut := map[int64]bool{}
	for _, id := range changedProducers(c.before, c.after, c.wasHeld) {
		earlier, existed := c.before[id]
		if !existed || !producers[id].RaisesEpoch {
			cut[id] = true
			continue
		}
		if g.LastEpochs == nil {
			g.LastEpochs = map[int64]int16{}
		}
		g.LastEpochs[id] = earlier.epoch
	}
	if len(cut) > 0 {
		g.Missing = append(g.Missing, fmt.Sprintf("The last transactions of %s may be cut, because they ended while the ends of the logs "+
			"were read.", words.Count(len(cut), "producer")))
	}
	if !c.isExact {
		g.Missing = append(g.Missing, "Transactions have ended while the positions were read. After a restore, applications with "+
			"exactly-once may process a few records again.")
	}
	hidden := 0
	for id, p := range producers {
		if _, isKnown := c.after[id]; !isKnown && !cut[id] && p.LastMs >= c.at.Add(-recently).UnixMilli() {
			hidden++
		}
	}
	if hidden > 0 {
		g.Missing = append(g.Missing, fmt.Sprintf("The last transactions of %s may be cut, because no coordinator describes them. "+
			"Unless they write to the source of a mirror, grant Describe on their transactional ids.", words.Count(hidden, "producer")))
	}
	g.CutProducers = len(cut) + hidden
	if len(g.LastEpochs) == 0 {
		return
	}
	// Older batches may have the same producer ids from another cluster, if a topic was a copy
	// once.
	for _, t := range g.Topics {
		for i := range t.Logs {
			t.Logs[i].FencedFrom = c.earlierEnds[ident.TopicPartition{Topic: t.Name, Partition: int32(i)}]
		}
	}
}
