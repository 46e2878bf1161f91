package cluster

import (
	"context"
	"slices"
	"time"

	"gregor/internal/protocol/request"
)

const (
	// ActiveWindow is how long a partition counts as active after a record was written to it.
	ActiveWindow = time.Minute
	// rateWindow sets the period over which a partition's write rate is averaged. The period is
	// between rateWindow and twice that, or longer if the end offsets are sampled less often.
	rateWindow = 4 * time.Second
	// firstSampleGap is the pause between the two offset samples taken when there is no previous
	// State.
	firstSampleGap = 250 * time.Millisecond
	// maxGap is the age at which the previous State is too old for computing rates.
	maxGap = 2 * time.Minute
)

// offsetSample is a timestamped sample of a partition's end offset.
type offsetSample struct {
	end int64
	at  time.Time
}

// Watched returns how long the end offsets have been monitored for new records, up to ActiveWindow.
// It returns 0 if s is stale, that is, older than half of that period.
func (s *State) Watched() time.Duration {
	watched := min(s.at.Sub(s.watchedSince), ActiveWindow)
	if time.Since(s.at) > watched/2 {
		return 0
	}
	return watched
}

// readFlow reads the partitions' end offsets into s, and computes write rates from their growth
// since the previous State, which may be nil. Unlike timestamps, end offsets do not depend on the
// producer's settings.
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

// beginWatching takes the first sample of the end offsets, and pauses so that a second sample shows
// which partitions are growing. A partition with infrequent writes may not grow during the pause,
// so beginWatching also looks for recent record timestamps.
func (c *Client) beginWatching(ctx context.Context, s *State, all []*Partition) {
	c.sampleEnds(ctx, s, all)
	s.watchedSince = s.at
	pause := time.After(firstSampleGap)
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
			p.End = 0 // The partition is new, so all its records are recent.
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
		p.observe(offsetSample{ends.Of(p), s.at})
	}
}

// observe updates the partition's rate and activity from a new sample. now.end is -1 if the leader
// did not respond.
func (p *Partition) observe(now offsetSample) {
	if p.End >= 0 && now.end > p.End {
		p.writtenAt = now.at
	}
	switch {
	case p.End < 0 || now.end < p.End || p.marks[0].at.IsZero():
		p.marks = [2]offsetSample{now, now}
	case now.at.Sub(p.marks[1].at) >= rateWindow:
		p.marks = [2]offsetSample{p.marks[1], now}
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
