package fetch

import (
	"errors"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// In a stream, only the goroutine that reads the connection passes the follower's positions to the
// partitions, and it does so as each request arrives. So confirmations wait for no response, and an
// old position never overwrites a newer one. The reads for responses record nothing.

// positionReports tracks the positions of a stream that the partitions have yet to record.
type positionReports struct {
	unreported []*sessionPartition // the partitions with newPosition set
	reports    []positionReport    // memory for reportPositions, which runs on one goroutine
}

type positionReport struct {
	partition *sessionPartition
	position
	sentUpTo int64
}

// reportAgain makes the session pass a partition's stored position to the replica again. The caller
// holds s.mu.
func (s *session) reportAgain(p *sessionPartition) {
	if s.stream != nil && !p.newPosition {
		s.stream.unreported = append(s.stream.unreported, p)
	}
	p.newPosition = true
}

// reportPositions passes the stream's new positions to their partitions. A position that a
// partition refuses is passed again with the next request. The follower learns of the refusal from
// the read for a response, which makes the same checks.
func (c *Call) reportPositions() {
	s := c.session
	var movedBack []ident.PartitionKey
	reports := s.takeUnreported()
	for i := range reports {
		r := &reports[i]
		result, err := c.report(r)
		if result.MovedBack {
			movedBack = append(movedBack, r.partition.key)
		}
		if err != nil || result.Diverging != nil {
			c.superseded = c.superseded || errors.Is(err, replica.ErrOldConnection)
			s.noteRefusedPosition(r.partition)
		}
	}
	clear(reports)
	if movedBack != nil {
		c.reportAgainElsewhere(movedBack)
	}
}

func (s *session) takeUnreported() []positionReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stream
	st.reports = st.reports[:0]
	for _, p := range st.unreported {
		p.newPosition = false
		// After an error or a divergence, the follower may change its log. Its next position
		// counts.
		if !p.removed && !p.awaitsPosition {
			st.reports = append(st.reports, positionReport{p, p.position, p.sentUpTo})
		}
	}
	clear(st.unreported)
	st.unreported = st.unreported[:0]
	return st.reports
}

// report passes one position to its partition, with a read that asks for no records.
func (c *Call) report(r *positionReport) (replica.ReadResult, error) {
	partition, err := c.service.partition(c.byID(), r.partition.key)
	if err != nil {
		return replica.ReadResult{}, err
	}
	follower := c.followerAt(&r.position)
	follower.SentUpTo = r.sentUpTo
	return partition.Read(replica.ReadOptions{
		Offset:           r.offset,
		LeaderEpoch:      r.leaderEpoch,
		LastFetchedEpoch: r.lastFetchedEpoch,
		Replica:          &follower,
	})
}

func (s *session) noteRefusedPosition(p *sessionPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reportAgain(p)
	s.markChanged(p)
	s.stream.mustRead = true
}
