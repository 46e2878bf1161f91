package cluster

import (
	"context"
	"slices"
	"time"

	"gregor/internal/protocol/request"
)

const (
	// ActiveWindow is how long a partition counts as written to after its last record.
	ActiveWindow = time.Minute
	// A rate is that of the last one to two rateWindows, or since the state before if that is longer ago.
	rateWindow = 4 * time.Second
	firstLook  = 250 * time.Millisecond // between the two samples of a state that has none before it
	maxGap     = 2 * time.Minute        // after which a state says nothing about the present flow
)

// mark is an end offset at a time.
type mark struct {
	end int64
	at  time.Time
}

// Watched is for how long every record would have been noticed, up to ActiveWindow. It is 0 if the state is not recent.
func (s *State) Watched() time.Duration {
	watched := min(s.at.Sub(s.watchedSince), ActiveWindow)
	if time.Since(s.at) > watched/2 {
		return 0
	}
	return watched
}

// readFlow adds the end offsets, and how they have moved since the state before, which may be nil. They show the records of every
// producer, whatever its settings and timestamps are.
func (c *Client) readFlow(ctx context.Context, s, before *State) {
	all := s.AllPartitions()
	if before == nil || time.Since(before.at) > maxGap {
		c.beginWatching(ctx, s, all)
	} else {
		s.continueFrom(before, all)
	}
	c.sampleEnds(ctx, s, all)
	s.sumFlow(all)
}

// beginWatching takes a first sample, which shows fast producers. Timestamps show most of the slow ones.
func (c *Client) beginWatching(ctx context.Context, s *State, all []*Partition) {
	c.sampleEnds(ctx, s, all)
	s.watchedSince = s.at
	pause := time.After(firstLook)
	written := slices.DeleteFunc(slices.Clone(all), func(p *Partition) bool { return p.End <= 0 })
	recent := c.Offsets(ctx, s, written, s.at.Add(-ActiveWindow).UnixMilli())
	written = slices.DeleteFunc(written, func(p *Partition) bool { return recent.Of(p) < 0 })
	future := c.Offsets(ctx, s, written, s.at.Add(ActiveWindow).UnixMilli())
	for _, p := range written {
		if future.Of(p) != recent.Of(p) {
			p.writtenAt = s.at
		}
	}
	<-pause
}

func (s *State) continueFrom(before *State, all []*Partition) {
	s.watchedSince = before.watchedSince
	for _, p := range all {
		old := before.byID[p.Topic.ID].Partition(p.Partition)
		if old == nil {
			p.End = 0 // it is new, and so are its records
			continue
		}
		p.End = old.End
		p.marks = old.marks
		p.writtenAt = old.writtenAt
	}
}

func (c *Client) sampleEnds(ctx context.Context, s *State, all []*Partition) {
	ends := c.Offsets(ctx, s, all, request.Latest)
	s.at = time.Now()
	for _, p := range all {
		p.observe(mark{ends.Of(p), s.at})
	}
}

// observe moves the partition on to a later end offset, which is -1 if the leader has not answered.
func (p *Partition) observe(now mark) {
	if p.End >= 0 && now.end > p.End {
		p.writtenAt = now.at
	}
	switch {
	case p.End < 0 || now.end < p.End || p.marks[0].at.IsZero():
		p.marks = [2]mark{now, now}
	case now.at.Sub(p.marks[1].at) >= rateWindow:
		p.marks = [2]mark{p.marks[1], now}
	}
	p.End = now.end
	p.Active = now.at.Sub(p.writtenAt) <= ActiveWindow
	p.Rate = 0
	if from := p.marks[0]; now.at.After(from.at) {
		p.Rate = float64(now.end-from.end) / now.at.Sub(from.at).Seconds()
	}
}

func (s *State) sumFlow(all []*Partition) {
	leads, replicas, rates := map[int32]int{}, map[int32]int{}, map[int32]float64{}
	for _, p := range all {
		p.Topic.Rate += p.Rate
		p.Topic.Active = p.Topic.Active || p.Active
		if !p.Topic.Internal {
			rates[p.Leader] += p.Rate
		}
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	for i := range s.Brokers {
		b := &s.Brokers[i]
		b.Leads, b.Replicas, b.Rate = leads[b.NodeID], replicas[b.NodeID], rates[b.NodeID]
	}
}
