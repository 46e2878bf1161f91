package fetcher

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A fetcher serves many partitions, so it must not wait for the syncs of one. For a truncation, or
// any other change that syncs, the partition leaves the fetch session, and the work runs in the
// background beside that of other partitions. The partition then opens again at its new position.

// inBackground takes a partition out of the fetch session while work runs on the disk's workers.
// The work must not use the Machine or fp.
func (m *Machine) inBackground(fp *followedPartition, work func() error) {
	fp.f.InBackground(work, m.awaitDisk(fp))
}

// awaitDisk takes a partition out of the fetch session until the returned function is called. Any
// goroutine may call that function.
func (m *Machine) awaitDisk(fp *followedPartition) (done func(error)) {
	m.leave(fp)
	fp.state = fetchAwaitsDisk
	m.working++
	m.workingWait = firstWorkingWait
	return func(err error) { m.diskDone(fp, err) }
}

// continued resumes fetching a partition after its work in the background, or handles the error.
func (m *Machine) continued(fp *followedPartition, err error, now time.Time) {
	m.working--
	switch {
	case m.parts[fp.key] != fp || fp.state != fetchAwaitsDisk:
	case err != nil:
		m.fail(fp, err, now)
	default:
		m.forgetFailures(fp)
		m.queuePosition(fp, now)
	}
}

// awaitSettled delays the opening of a partition until its log is settled; see
// Follower.InBackground. The leader sends from the fetch offset, so that offset must be the end of
// the written records. It also confirms them, so they must be on the disk.
func (m *Machine) awaitSettled(fp *followedPartition) {
	m.inBackground(fp, func() error { return nil })
}

// truncateDiverged truncates a log that the leader has found to differ from its own.
func (m *Machine) truncateDiverged(fp *followedPartition, at kmsg.FetchResponseTopicPartitionDivergingEpoch) {
	f := fp.f
	before := fp.Position
	m.inBackground(fp, func() error {
		if err := f.TruncateDiverged(at.Epoch, at.EndOffset); err != nil {
			return err
		}
		after, err := f.Position()
		if errors.Is(err, ErrMustWait) {
			return nil // The log is settled before its partition opens again.
		}
		if err == nil && after.Offset == before.Offset && after.LastEpoch == before.LastEpoch {
			return fmt.Errorf("%w: the leader's log ends epoch %d at offset %d, which changes nothing here",
				errProtocol, at.Epoch, at.EndOffset)
		}
		return err
	})
}

// appendInBackground appends records that need more than a plain write.
func (m *Machine) appendInBackground(fp *followedPartition, p *kmsg.FetchResponseTopicPartition) {
	f := fp.f
	fetched := fetchedOf(p)
	fetched.Records = bytes.Clone(fetched.Records) // the response's buffer is reused
	m.inBackground(fp, func() error { return f.AppendFetched(fetched, WaitForAll) })
}
