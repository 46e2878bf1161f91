package replica

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// proposals sends the ISR changes of all leaders on this broker to the controller. One request is
// in flight at a time, and later changes wait for the next request. There is no goroutine: new
// proposals, responses and Manager.Tick trigger the sending.
type proposals struct {
	batcher
	waiting []*proposal
}

func (p *Partition) key() ident.TopicIDPartition {
	return ident.TopicIDPartition{TopicID: p.id, Partition: p.index}
}

// The shortest and the longest backoff before a failed AlterPartition request is retried.
const (
	minAlterPause = 20 * time.Millisecond
	maxAlterPause = time.Second
)

// submit queues a proposal, and sends it at once if possible.
func (ps *proposals) submit(pr *proposal) {
	ps.mu.Lock()
	ps.waiting = append(ps.waiting, pr)
	ps.mu.Unlock()
	ps.send()
}

// send sends the queued ISR changes to the controller in one AlterPartition request. It does
// nothing while another request is in flight, while sending is suspended, or during the backoff
// after a failure.
func (ps *proposals) send() {
	ps.mu.Lock()
	if len(ps.waiting) == 0 || !ps.begin() {
		ps.mu.Unlock()
		return
	}
	waiting := ps.waiting
	ps.waiting = nil
	ps.mu.Unlock()

	asked := make(map[ident.TopicIDPartition]*proposal, len(waiting))
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version = 3
	req.BrokerID, req.BrokerEpoch = ps.manager.o.NodeID, ps.manager.brokerEpoch()
	at := make(map[metadata.UUID]int)
	for _, pr := range waiting {
		if !pr.isStillWanted() {
			continue
		}
		p := pr.ld.p
		asked[p.key()] = pr
		i, ok := at[p.id]
		if !ok {
			i = len(req.Topics)
			at[p.id] = i
			t := kmsg.NewAlterPartitionRequestTopic()
			t.TopicID = p.id
			req.Topics = append(req.Topics, t)
		}
		rp := kmsg.NewAlterPartitionRequestTopicPartition()
		rp.Partition, rp.LeaderEpoch, rp.PartitionEpoch = p.index, pr.ld.epoch, pr.partitionEpoch
		pr.progress.AddTo(&rp)
		for j, id := range pr.isr {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = id, pr.epochs[j]
			rp.NewEpochISR = append(rp.NewEpochISR, member)
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, rp)
	}
	if len(asked) == 0 {
		ps.mu.Lock()
		ps.inFlight = false
		ps.mu.Unlock()
		return
	}
	ps.manager.o.Alter(ps.manager.ticker.ctx, req, func(resp *kmsg.AlterPartitionResponse, err error) { ps.answered(asked, resp, err) })
}

// isrSubject names the affected component in the health warning about failed AlterPartition
// requests.
const isrSubject = "ISR"

var errPartitionsRejected = errors.New("the answer has an error for them, or leaves them out")

// answered handles the response to AlterPartition. An ISR change that was neither clearly accepted
// nor clearly rejected is sent again. It must not be dropped, because the controller may have
// applied it.
func (ps *proposals) answered(asked map[ident.TopicIDPartition]*proposal, resp *kmsg.AlterPartitionResponse, err error) {
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	again := asked // proposals to send again
	if err == nil {
		for i := range resp.Topics {
			t := &resp.Topics[i]
			for j := range t.Partitions {
				key := ident.TopicIDPartition{TopicID: metadata.UUID(t.TopidID), Partition: t.Partitions[j].Partition}
				if pr := asked[key]; pr != nil && !ps.conclude(pr, &t.Partitions[j]) {
					delete(again, key)
				}
			}
		}
	}
	ps.mu.Lock()
	ps.waiting = append(ps.waiting, inOrder(again)...)
	pause := ps.end(len(again) == 0)
	ps.mu.Unlock()
	if len(again) == 0 {
		ps.manager.failures.Clear(health.ControllerRefuses, isrSubject)
	} else {
		ps.manager.failures.Note(health.ControllerRefuses, isrSubject,
			fmt.Sprintf("partitions: %d; %v", len(again), cmp.Or(err, errPartitionsRejected)))
	}
	if err != nil && ps.manager.ticker.ctx.Err() == nil {
		ps.manager.logger.Warn("the controller rejects changes of ISRs; trying again",
			"partitions", len(again), "error", err.Error(), "retry_in", pause)
	}
	ps.manager.wake()
	ps.send()
}

// inOrder sorts proposals, so that simulations are repeatable.
func inOrder(list map[ident.TopicIDPartition]*proposal) []*proposal {
	return slices.SortedFunc(maps.Values(list), func(a, b *proposal) int { return a.ld.p.compare(b.ld.p) })
}

// conclude handles the answer for one partition, and reports whether to send the proposal again.
func (ps *proposals) conclude(pr *proposal, answer *kmsg.AlterPartitionResponseTopicPartition) (again bool) {
	err := kerr.ErrorForCode(answer.ErrorCode)
	switch err {
	case nil:
		pr.ld.accepted(pr, answer.ISR, answer.LeaderEpoch, answer.PartitionEpoch)
	case kerr.OperationNotAttempted, kerr.IneligibleReplica:
		pr.ld.refused(pr)
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.FencedLeaderEpoch,
		kerr.InvalidUpdateVersion, kerr.InvalidRequest, kerr.NewLeaderElected:
		// This broker's metadata is stale. An earlier attempt may even have succeeded, and its
		// response been lost. So leave the change pending until new metadata arrives. Meanwhile the
		// high watermark waits for the members of both the old and the proposed ISR.
	default:
		return true
	}
	if err != nil {
		ps.manager.logger.Debug("the controller rejected a change of an ISR",
			"topic", pr.ld.p.topic, "partition", pr.ld.p.index, "isr", pr.isr, "error", err.Error())
	}
	return false
}

// due returns when queued ISR changes may be retried after a failure, or the zero time if no retry
// is pending.
func (ps *proposals) due() time.Time {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if !ps.inFlight && len(ps.waiting) > 0 {
		return ps.retryAt
	}
	return time.Time{}
}
