package backlog

import (
	"context"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// The pause between two samples grows with the number of replicas, which bounds their cost.
const (
	shortestPause   = time.Second
	pausePerReplica = time.Millisecond
	longestPause    = time.Minute
)

// Sample notes the last stable offsets of the replicas until ctx ends. Followers do so too, so a
// new leader knows when its records arrived.
//
// A replica that catches up would see old records arrive now. So a replica is sampled only while it
// is in sync, and once its high watermark, which a crash sets back, has reached the records that
// the replica had at the start.
func (s *Service) Sample(ctx context.Context, nodeID int32, image func() *metadata.Image) {
	endsAtStart := map[ident.TopicIDPartition]int64{}
	s.Replicas.All(func(p *replica.Partition) {
		if l := p.Log(); l != nil && l.HighWatermark() < l.EndOffset() {
			endsAtStart[idOf(p)] = l.EndOffset()
		}
	})
	for {
		pause := shortestPause
		current := image()
		s.Replicas.All(func(p *replica.Partition) {
			pause += pausePerReplica
			l := p.Log()
			state := current.Partition(p.Topic(), p.Index())
			if l == nil || state == nil || !slices.Contains(state.ISR, nodeID) {
				return
			}
			if l.HighWatermark() >= min(endsAtStart[idOf(p)], l.EndOffset()) {
				s.inspector.Sample(idOf(p), l.LastStableOffset())
			}
		})
		if !clock.Sleep(ctx, min(pause, longestPause)) {
			return
		}
	}
}
