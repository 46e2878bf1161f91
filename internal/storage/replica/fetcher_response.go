package replica

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errProtocol: the response does not match the request. The connection must be closed.
var errProtocol = errors.New("unexpected response")

// received handles the response to the oldest open request. After an error the caller closes the connection.
func (m *fetcher) received(resp kmsg.Response, now time.Time) error {
	if len(m.sent) == 0 {
		return fmt.Errorf("%w: there was no request", errProtocol)
	}
	s := m.sent[0]
	m.sent = slices.Delete(m.sent, 0, 1)
	switch r := resp.(type) {
	case *kmsg.FetchResponse:
		if s.asked == nil {
			return m.fetched(&s, r, now)
		}
	case *kmsg.ListOffsetsResponse:
		if s.asked != nil && s.question != fetchAskEpoch {
			m.answered(&s, offsetAnswers(r), now)
			return nil
		}
	case *kmsg.OffsetForLeaderEpochResponse:
		if s.question == fetchAskEpoch {
			m.answered(&s, epochAnswers(r), now)
			return nil
		}
	}
	return fmt.Errorf("%w: %T", errProtocol, resp)
}

func (m *fetcher) fetched(s *sentRequest, r *kmsg.FetchResponse, now time.Time) error {
	if !s.full && s.session != m.session {
		return nil // of an earlier session
	}
	switch err := kerr.ErrorForCode(r.ErrorCode); err {
	case nil:
	case kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError:
		// The leader does not know the session, or one of the two brokers has restarted. No partition has failed.
		m.restart()
		return nil
	default:
		return fmt.Errorf("broker %d refuses fetches: %w", m.broker, err)
	}
	if s.full {
		m.sessionStarted(r.SessionID)
	}
	if m.leaderLacksTiering {
		m.each(s, r, m.keepOwnStart)
	}
	written := m.writeInParallel(s, r)
	m.each(s, r, func(d *followedPartition, p *kmsg.FetchResponseTopicPartition) {
		if err, ok := written[d]; ok {
			delete(written, d) // listed twice: the second one is stale
			m.appended(d, p, err, now)
			return
		}
		m.fetchedPartition(d, p, now)
	})
	if s.full && m.session == 0 {
		m.restart() // the leader offers no session: each request names everything
	}
	return nil
}

// each calls do with the partitions of a response that match the current position. Answers to older positions are stale.
func (m *fetcher) each(s *sentRequest, r *kmsg.FetchResponse, do func(*followedPartition, *kmsg.FetchResponseTopicPartition)) {
	for i := range r.Topics {
		t := &r.Topics[i]
		for j := range t.Partitions {
			key := partitionKey{metadata.UUID(t.TopicID), t.Partitions[j].Partition}
			if key.topic.IsZero() {
				key = m.keyOf(t.Topic, key.index)
			}
			d := m.parts[key]
			if d != nil && d.state == fetchReady && !d.queued && d.sequence <= s.sequence {
				do(d, &t.Partitions[j])
			}
		}
	}
}

// writesAtOnce is how many logs are written at the same time if each write waits for the disk.
const writesAtOnce = 16

// writeInParallel appends the records of all partitions with flush.messages concurrently, because each append waits for an fsync.
// It returns the results; the other partitions are written later, one after the other.
func (m *fetcher) writeInParallel(s *sentRequest, r *kmsg.FetchResponse) map[*followedPartition]error {
	if m.manager.o.Inline {
		return nil
	}
	var all map[*followedPartition]*kmsg.FetchResponseTopicPartition
	m.each(s, r, func(d *followedPartition, p *kmsg.FetchResponseTopicPartition) {
		c := d.f.p.config.Load()
		if p.ErrorCode != 0 || p.DivergingEpoch.Epoch >= 0 || len(p.RecordBatches) == 0 || c.Log == nil || c.Log.FlushMessages == math.MaxInt64 {
			return
		}
		if all == nil {
			all = make(map[*followedPartition]*kmsg.FetchResponseTopicPartition)
		}
		all[d] = p
	})
	if len(all) < 2 {
		return nil
	}
	written := make(map[*followedPartition]error, len(all))
	var mu sync.Mutex
	var wg sync.WaitGroup
	room := make(chan struct{}, writesAtOnce)
	for d, p := range all {
		room <- struct{}{}
		wg.Go(func() {
			err := d.f.appendFetched(p.RecordBatches, p.HighWatermark, p.LogStartOffset)
			mu.Lock()
			written[d] = err
			mu.Unlock()
			<-room
		})
	}
	wg.Wait()
	return written
}

// sessionStarted stores the session that a full request has started. Later changes are in the next request.
func (m *fetcher) sessionStarted(session int32) {
	m.session = session
	m.epoch = initialFetchEpoch
	if session != 0 {
		m.epoch = 1
	}
}

func (m *fetcher) fetchedPartition(d *followedPartition, p *kmsg.FetchResponseTopicPartition, now time.Time) {
	err := kerr.ErrorForCode(p.ErrorCode)
	switch {
	case err == kerr.OffsetOutOfRange, err == kerr.OffsetMovedToTieredStorage:
		m.leave(d)
		d.movedToTier = err == kerr.OffsetMovedToTieredStorage
		m.askNext(d, fetchAskEnd)
	case err != nil:
		m.fail(d, err, now)
	case p.DivergingEpoch.EndOffset >= 0 && p.DivergingEpoch.Epoch >= 0:
		if err := d.f.diverged(EpochEnd{p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset}); err != nil {
			m.fail(d, err, now)
			return
		}
		offset, lastEpoch := d.offset, d.lastEpoch
		m.locate(d, now)
		if d.state == fetchReady && d.offset == offset && d.lastEpoch == lastEpoch {
			m.fail(d, fmt.Errorf("%w: the leader's log ends epoch %d at offset %d, which changes nothing here", errProtocol, p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset), now)
		}
	default:
		m.appended(d, p, d.f.appendFetched(p.RecordBatches, p.HighWatermark, p.LogStartOffset), now)
	}
}

// appended continues after the append of a partition's records.
func (m *fetcher) appended(d *followedPartition, p *kmsg.FetchResponseTopicPartition, err error, now time.Time) {
	if err != nil {
		m.fail(d, err, now)
		return
	}
	m.forgetFailures(d)
	d.leaderHW = p.HighWatermark
	d.f.countFetched(len(p.RecordBatches))
	if len(p.RecordBatches) > 0 || p.LogStartOffset > d.start || d.inHole {
		m.locate(d, now)
	}
}
