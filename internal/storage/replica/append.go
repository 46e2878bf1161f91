package replica

import (
	"context"
	"slices"

	"gregor/internal/storage/log"
)

// Acks values of a Produce request.
const (
	AcksNone   int16 = 0
	AcksLeader int16 = 1
	AcksAll    int16 = -1
)

// Appended is the result of an append, with its leader epoch, which [Partition.AwaitCommit] needs.
type Appended struct {
	log.AppendInfo
	LeaderEpoch int32
	// Committed says that the records are committed and enough replicas are in sync, so that [Partition.AwaitCommit] is not
	// needed. That is always so with one replica, unless the records wait for the disk.
	Committed bool
}

// Append appends batches as the leader, without verification of transactions: see AppendGuarded. epoch is the leader epoch of
// the caller, or NoEpoch. With AcksAll it refuses the records when too few replicas are in sync. To wait for the commit use
// [Partition.AwaitCommit]. The batches are changed in place.
func (p *Partition) Append(records []byte, acks int16, epoch int32, origin log.Origin) (Appended, error) {
	return p.AppendGuarded(records, acks, epoch, origin, log.Unverified)
}

// AppendGuarded is Append for transactional batches, with the guard from Manager.Verify. It can also return
// log.ErrInvalidTxnState if the transaction has ended.
func (p *Partition) AppendGuarded(records []byte, acks int16, epoch int32, origin log.Origin, guard log.Guard) (Appended, error) {
	return p.append(acks, epoch, appendArgs{records: records, origin: origin, guard: guard})
}

// RefuseUnlessDuplicate is Append for a client's batch that must not be written: see [log.Log.RefuseUnlessDuplicate].
func (p *Partition) RefuseUnlessDuplicate(batch []byte, acks int16, refusal error) (Appended, error) {
	return p.append(acks, NoEpoch, appendArgs{records: batch, refusal: refusal})
}

// AppendAt is Append with acks=all, for a batch that must get a certain offset. It can also return log.ErrUnexpectedOffset.
func (p *Partition) AppendAt(batch []byte, epoch int32, offset int64) (Appended, error) {
	return p.appendUnlessHung(epoch, appendArgs{records: slices.Clone(batch), at: &offset})
}

// AppendMarker ends a producer's transaction in this partition, with acks=all. The last stable offset moves when the marker is
// committed, see [Partition.AwaitCommit]. Errors: log.ErrInvalidProducerEpoch, log.ErrCoordinatorFenced, those of Append.
func (p *Partition) AppendMarker(m log.Marker, epoch int32) (Appended, error) {
	return p.appendUnlessHung(epoch, appendArgs{marker: &m})
}

// AppendOwn is Append with acks=all, for records that this broker produces itself.
func (p *Partition) AppendOwn(records []byte) (Appended, error) {
	return p.appendUnlessHung(NoEpoch, appendArgs{records: slices.Clone(records), origin: log.Client, guard: log.Unverified})
}

// AppendAndWait appends records that this broker produces itself, with acks=all, and blocks until they are committed
// or ctx ends. It does not modify records. After an error the records may still be committed later.
func (p *Partition) AppendAndWait(ctx context.Context, records []byte) error {
	appended, err := p.AppendOwn(records)
	if err != nil {
		return err
	}
	return p.WaitCommitted(ctx, appended)
}

// WaitCommitted is like [Partition.AwaitCommit], but blocks until the appended records are committed or ctx ends. It
// leaves no waiter queued, so a caller that retries on a stalled partition does not accumulate waiters.
func (p *Partition) WaitCommitted(ctx context.Context, appended Appended) error {
	if appended.Committed {
		return nil
	}
	result := make(chan error, 1)
	cancel := p.AwaitCommit(appended.LastOffset, appended.LeaderEpoch, func(err error) { result <- err })
	if cancel == nil {
		return <-result
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		cancel()
		return ctx.Err()
	}
}

// appendUnlessHung is for callers without a connection that could be closed. See OnDisk.
func (p *Partition) appendUnlessHung(epoch int32, a appendArgs) (Appended, error) {
	return OnDisk(p, func() (Appended, error) { return p.append(AcksAll, epoch, a) })
}

// appendArgs is the argument of an append: batches or a marker.
type appendArgs struct {
	records []byte
	origin  log.Origin
	guard   log.Guard
	marker  *log.Marker
	at      *int64 // where the log must end; nil: anywhere
	refusal error
}

func (a *appendArgs) to(ld *leader) (log.AppendInfo, error) {
	if a.marker != nil {
		return ld.log.AppendMarker(*a.marker, ld.epoch)
	}
	if a.refusal != nil {
		return ld.log.load().RefuseUnlessDuplicate(a.records, a.refusal)
	}
	if a.at != nil {
		return ld.log.load().AppendAt(a.records, ld.epoch, *a.at)
	}
	return ld.log.AppendGuarded(a.records, ld.epoch, a.origin, a.guard)
}

// checkRestored lets only markers pass during a restore, which aborts the transactions whose markers were not copied.
func (a *appendArgs) checkRestored(ld *leader) error {
	if a.marker != nil {
		return nil
	}
	return ld.p.checkWritable()
}

func (p *Partition) append(acks int16, epoch int32, a appendArgs) (Appended, error) {
	if err := p.checkDisk(); err != nil {
		return Appended{}, err
	}
	p.roleMu.RLock()
	ld, err := p.lead(epoch)
	if err == nil {
		err = a.checkRestored(ld)
	}
	if err != nil {
		p.roleMu.RUnlock()
		return Appended{}, err
	}
	if acks == AcksAll && !ld.hasMinISR() {
		p.roleMu.RUnlock()
		return Appended{}, p.errorf(ErrNotEnoughReplicas)
	}
	info, err := a.to(ld)
	p.roleMu.RUnlock()
	if err != nil {
		return Appended{AppendInfo: info, LeaderEpoch: ld.epoch}, err
	}
	return Appended{info, ld.epoch, ld.appended(info.LastOffset + 1)}, nil
}

// AwaitCommit calls done once, when all records up to and including lastOffset are committed, or with an error when that cannot
// be known. epoch is the leader epoch of the append: after a change of leaders, the offset may hold another record. If done was
// called before AwaitCommit returns, cancel is nil. Otherwise cancel stops the wait, and reports whether it did so before done
// was called.
func (p *Partition) AwaitCommit(lastOffset int64, epoch int32, done func(error)) (cancel func() bool) {
	ld, err := p.lead(NoEpoch)
	if err == nil && epoch != NoEpoch && ld.epoch != epoch {
		err = p.errorf(ErrNotLeader)
	}
	if err != nil {
		done(err)
		return nil
	}
	return ld.await(lastOffset+1, done)
}

// AwaitFlush is AwaitCommit for acks=1 and an append that is Pending: done is called when the records are on this broker's
// disk.
func (p *Partition) AwaitFlush(lastOffset int64, epoch int32, done func(error)) (cancel func() bool) {
	ld, err := p.lead(epoch)
	if err != nil {
		done(err)
		return nil
	}
	return ld.awaitFlush(lastOffset+1, done)
}
