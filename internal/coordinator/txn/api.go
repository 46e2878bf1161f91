package txn

import (
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// InitProducerID passes the producer id and the next epoch of a transactional id to the done
// callback. The expected argument holds the id and epoch from the request, or is nil for a new
// producer. Error codes follow version 4 of the request: for older versions the caller must map
// PRODUCER_FENCED to INVALID_PRODUCER_EPOCH.
func (s *Service) InitProducerID(id string, timeoutMs int32, expected *Producer, done func(Producer, *kerr.Error)) {
	none := Producer{noProducerID, noProducerEpoch}
	switch {
	case id == "":
		done(none, kerr.InvalidRequest)
		return
	case timeoutMs <= 0 || timeoutMs > s.config().MaxTimeoutMs:
		done(none, kerr.InvalidTransactionTimeout)
		return
	}
	s.withID(id, func(newID int64) Event {
		return &initProducer{id: id, timeoutMs: timeoutMs, expected: expected, newID: newID}
	}, func(r Reply, err *kerr.Error) {
		if err == nil {
			err = r.(initReply).err
		}
		if err != nil {
			done(none, err)
			return
		}
		done(r.(initReply).producer, nil)
	})
}

// withID submits an event for a transactional id to the coordinator's state machine. If the machine
// needs a new producer id, withID allocates one, and submits the event again with it.
func (s *Service) withID(id string, event func(newID int64) Event, done func(Reply, *kerr.Error)) {
	partition := s.PartitionFor(id)
	s.runtime.Submit(partition, event(noProducerID), func(r Reply, err error) {
		if err != nil {
			done(nil, coordinator.Code(err))
			return
		}
		if _, needs := r.(needsID); !needs {
			done(r, nil)
			return
		}
		s.producerID(func(newID int64, err error) {
			if err != nil {
				// No producer id is available. Return a retriable error, as for an idempotent
				// producer.
				done(nil, kerr.CoordinatorLoadInProgress)
				return
			}
			s.runtime.Submit(partition, event(newID), func(r Reply, err error) {
				if err != nil {
					done(nil, coordinator.Code(err))
					return
				}
				done(r, nil)
			})
		})
	})
}

// AddPartitions adds partitions to a producer's transaction. version is the transaction version: 2
// if a broker adds them on behalf of a write, and 0 if the producer asks itself. If mayWait is set,
// the request may wait for the markers of the previous transaction instead of failing with
// CONCURRENT_TRANSACTIONS.
func (s *Service) AddPartitions(
	id string, p Producer, partitions []ident.TopicPartition, version int16, mayWait bool, done func(*kerr.Error),
) {
	if id == "" {
		done(kerr.InvalidRequest)
		return
	}
	s.runtime.Submit(s.PartitionFor(id),
		&addPartitions{id: id, producer: p, partitions: partitions, version: version, mayWait: mayWait}, func(r Reply, err error) {
			if err != nil {
				done(coordinator.Code(err))
				return
			}
			refusal := r.(addReply).err
			if refusal == nil && s.sender.trash.DelaysWrites(p, partitions) {
				refusal = kerr.ConcurrentTransactions
			}
			done(refusal)
		})
}

// VerifyPartitions checks for each partition whether it is in the producer's transaction. done gets
// nil or an error for each.
func (s *Service) VerifyPartitions(id string, p Producer, partitions []ident.TopicPartition, done func([]*kerr.Error)) {
	errs := make([]*kerr.Error, len(partitions))
	all := func(err *kerr.Error) {
		for i := range errs {
			errs[i] = err
		}
		done(errs)
	}
	if id == "" {
		all(kerr.InvalidRequest)
		return
	}
	s.runtime.Submit(s.PartitionFor(id),
		&addPartitions{id: id, producer: p, partitions: partitions, verifyOnly: true}, func(r Reply, err error) {
			if err != nil {
				all(coordinator.Code(err))
				return
			}
			reply := r.(addReply)
			if reply.err != nil {
				all(reply.err)
				return
			}
			for i, missing := range reply.missing {
				if missing {
					errs[i] = kerr.TransactionAbortable
				}
			}
			done(errs)
		})
}

// EndTxn commits or aborts a producer's transaction. version is the transaction version (KIP-890).
// The callback receives the producer id and epoch for the next transaction; they are unchanged
// unless version is 2. For a request older than EndTxn v2, the caller must translate the error
// code.
func (s *Service) EndTxn(id string, p Producer, commit bool, version int16, done func(Producer, *kerr.Error)) {
	none := Producer{noProducerID, noProducerEpoch}
	if id == "" {
		done(none, kerr.InvalidRequest)
		return
	}
	s.withID(id, func(newID int64) Event {
		return &endTxn{id: id, producer: p, commit: commit, version: version, newID: newID}
	}, func(r Reply, err *kerr.Error) {
		if err != nil {
			done(none, err)
			return
		}
		done(r.(endReply).producer, r.(endReply).err)
	})
}

// Describe passes the DescribeTransactions result for one transactional id to done.
func (s *Service) Describe(id string, done func(*kmsg.DescribeTransactionsResponseTransactionState)) {
	refuse := func(err *kerr.Error) {
		r := described(id)
		r.ErrorCode = err.Code
		done(r)
	}
	if id == "" {
		refuse(kerr.InvalidRequest)
		return
	}
	s.runtime.Submit(s.PartitionFor(id), &describe{id}, func(r Reply, err error) {
		if err != nil {
			refuse(coordinator.Code(err))
			return
		}
		done(r.(*kmsg.DescribeTransactionsResponseTransactionState))
	})
}

// List answers ListTransactions for the transactional ids that this broker coordinates. It fails
// while a partition of __transaction_state is loading. It ignores the request's
// TransactionalIDPattern, which [Service.ListMatching] applies.
func (s *Service) List(req *kmsg.ListTransactionsRequest, done func(*kmsg.ListTransactionsResponse)) {
	resp := kmsg.NewPtrListTransactionsResponse()
	f := filter{anyState: len(req.StateFilters) == 0, durationMs: req.DurationFilterMillis}
	f.producers = slices.Sorted(slices.Values(req.ProducerIDFilters))
	for _, name := range req.StateFilters {
		state, known := stateNamed(name)
		switch {
		case !known:
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		case !slices.Contains(f.states, state):
			f.states = append(f.states, state)
		}
	}
	partitions := s.runtime.Partitions()
	slices.Sort(partitions)
	var listed []int32
	event := &list{f}
	s.runtime.SubmitAll(partitions, func(int32) Event { return event }, func(partition int32, r Reply, err error) {
		switch {
		case err == nil:
			listed = append(listed, partition)
			resp.TransactionStates = append(resp.TransactionStates, r.([]kmsg.ListTransactionsResponseTransactionState)...)
		case coordinator.Code(err) != kerr.NotCoordinator: // a partition that has moved is listed by its new leader
			resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		}
	}, func() {
		if resp.ErrorCode != 0 {
			resp.TransactionStates = nil
			listed = nil
		}
		wire.SetListedTxnPartitions(req, resp, max(s.partitions.Load(), 0), listed)
		done(resp)
	})
}
