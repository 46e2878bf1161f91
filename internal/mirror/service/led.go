package service

import (
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// dateAfter is how long a new leader may take to catch up, before its log is read for its age.
const dateAfter = time.Second

// ledPartition is one leader epoch of a partition whose topic is not open.
type ledPartition struct {
	partition *replica.Partition
	target    replica.MirrorTarget
	epoch     int32
	since     time.Time
	key       copier.Key
	copy      copier.Copy
	copier    *copier.Copier // copier is nil if the topic has stopped.

	// newestRecord is the timestamp of the last batch, or 1970 if there is none. It is zero unless
	// dateLogs has read it. Service.mu guards it.
	newestRecord time.Time
}

// Elected is called when this broker begins to lead a partition. It does not block.
func (s *Service) Elected(p *replica.Partition, epoch int32) {
	target, mirrored := p.AsMirrorTarget(epoch)
	if !mirrored.IsClosed() || mirrored.IsRestoring() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	m := s.mirrors[mirrored.Mirror]
	if m == nil {
		m = s.add(mirrored.Mirror) // The topic was restored from the trash, after its mirror was deleted.
	}
	name := ident.TopicPartition{Topic: p.Topic(), Partition: p.Index()}
	s.resign(name)
	led := &ledPartition{partition: p, target: target, epoch: epoch, since: time.Now()}
	s.led[name] = led
	if !mirrored.Follows() {
		return
	}
	led.key, led.copy = keyOf(p.Topic(), p.TopicID(), p.Index(), mirrored)
	led.copier = m.copier
	m.copier.Lead(copier.Leadership{Key: led.key, Copy: led.copy, Target: target, CaughtUpAt: time.UnixMilli(mirrored.LastCaughtUpMs())})
	s.undated = append(s.undated, led)
	if len(s.undated) == 1 {
		s.working.Go(s.dateLogs)
	}
}

// Resigned is called when a leader epoch of this broker ends. It does not block.
func (s *Service) Resigned(topic string, partition, epoch int32) {
	name := ident.TopicPartition{Topic: topic, Partition: partition}
	s.mu.Lock()
	defer s.mu.Unlock()
	if led := s.led[name]; led != nil && led.epoch == epoch {
		s.resign(name)
	}
}

// resign forgets the leader epoch of a partition, if it has one. mu is held.
func (s *Service) resign(name ident.TopicPartition) {
	if led := s.led[name]; led != nil && led.copier != nil {
		led.copier.Resign(led.key)
	}
	delete(s.led, name)
}

func keyOf(topic string, id metadata.UUID, partition int32, m *metadata.Mirrored) (copier.Key, copier.Copy) {
	return copier.Key{Topic: topic, TopicID: metadata.UUID(m.SourceID), Partition: partition}, copier.Copy{TopicID: id, FirstEpoch: m.First}
}

// isUndated reports whether the partition has not had all records of the source since this broker
// began to lead it. Its SyncedAt is then only the time of the election.
func isUndated(progress *copier.Progress) bool { return progress.CaughtUpAt.Before(progress.SyncedAt) }

// syncedBefore estimates when a former leader last had all records of the source. Nothing stores
// that time, but it was not before the newest record was written. Without the estimate, each
// restart during an outage would set the lag in seconds back to 0.
func syncedBefore(progress *copier.Progress, newestRecord time.Time) time.Time {
	switch {
	case newestRecord.IsZero(), newestRecord.After(progress.SyncedAt):
		return progress.SyncedAt
	case newestRecord.Before(progress.CaughtUpAt):
		return progress.CaughtUpAt
	}
	return newestRecord
}

// dateLogs reads the newest timestamp of the new leaders that do not catch up at once. That is not
// left to a report, which must not wait for a disk.
func (s *Service) dateLogs() {
	clock.Sleep(s.ctx, dateAfter)
	s.mu.Lock()
	undated := s.undated
	s.undated = nil
	s.mu.Unlock()
	for _, led := range undated {
		progress, found := led.copier.Progress(led.key, led.copy)
		if s.ctx.Err() != nil || !found || !isUndated(&progress) {
			continue
		}
		newest := led.readNewestRecord()
		s.mu.Lock()
		led.newestRecord = newest
		s.mu.Unlock()
	}
}

// readNewestRecord returns the value for the field newestRecord.
func (led *ledPartition) readNewestRecord() time.Time {
	state, err := led.partition.MirrorState()
	if err != nil {
		return time.Time{}
	}
	if state.End == state.Start {
		return time.UnixMilli(0)
	}
	last, err := led.target.BatchAt(state.End - 1)
	if err != nil || last == nil {
		return time.Time{}
	}
	return time.UnixMilli(last.MaxTimestamp())
}

// leadership returns a copy of what is known about a partition. It is zero if nothing is.
func (s *Service) leadership(topic string, partition int32) (led ledPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.led[ident.TopicPartition{Topic: topic, Partition: partition}]; found != nil {
		led = *found
	}
	return led
}
