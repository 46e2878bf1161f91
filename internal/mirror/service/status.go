package service

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/storage/replica"
)

// quietFor is how long a partition counts as up to date after the source was last heard. It covers
// a long poll, and the time between two looks at a paused partition.
const quietFor = 3 * time.Second

// status returns what this broker knows about the mirrors that a question asks for.
func (s *Service) status(q mirror.Question) mirror.Answer {
	image := s.o.Target.Image()
	a := mirror.Answer{Offset: image.Offset(), Responsible: responsibleIn(image)}
	a.Revision = metadata.MirrorRevision(q.Mirror, image.Config(metadata.BrokerConfig, ""))
	a.Mirrors = s.report(image, q, nil)
	return a
}

// hideOffsets removes the offsets of the topics that a user may not describe. The topics stay, lest
// a mirror seem to have no read-only copies, or no errors.
func hideOffsets(mirrors []mirror.Mirror, mayDescribe func(topic string) bool) {
	for _, m := range mirrors {
		for _, t := range m.Topics {
			if mayDescribe(t.Name) {
				continue
			}
			for i, p := range t.Partitions {
				t.Partitions[i] = mirror.Partition{
					Partition: p.Partition, Leader: p.Leader, End: mirror.Unknown, Lag: mirror.Unknown, LagSeconds: p.LagSeconds,
					Detail: mirror.PartitionDetail{Epoch: p.Detail.Epoch},
				}
				if p.Error != "" {
					t.Partitions[i].Error = "it is not copied; a user with Describe on the topic sees why"
				}
			}
		}
	}
}

// progressFunc receives a partition that follows and that this broker leads.
type progressFunc func(*mirror.Topic, *mirror.Partition, copier.Progress)

// report returns the mirrors that a question asks for, in the order of their names. A mirror that
// was deleted is reported if it is asked for by name, or if a topic of it has come back from the
// trash. onProgress may be nil.
func (s *Service) report(image *metadata.Image, q mirror.Question, onProgress progressFunc) (all []mirror.Mirror) {
	name := q.Mirror
	byName := map[string]*mirror.Mirror{}
	find := func(name string) *mirror.Mirror {
		if byName[name] == nil {
			byName[name] = &mirror.Mirror{Mirror: metadata.Mirror{Name: name, State: metadata.MirrorEnded}}
		}
		return byName[name]
	}
	for _, defined := range metadata.MirrorNames(image.Config(metadata.BrokerConfig, "")) {
		if m := image.Mirror(defined); m != nil && (name == "" || name == defined) {
			m.Client = nil
			find(defined).Mirror = *m
		}
	}
	for t, mirrored := range mirroredAmong(image, q.Topics) {
		if mirrored.Restore != "" {
			continue
		}
		if mirrored.Mirror == name || name == "" && (byName[mirrored.Mirror] != nil || mirrored.IsClosed()) {
			m := find(mirrored.Mirror)
			m.Topics = append(m.Topics, s.topicStatus(image, &m.Mirror, t, mirrored, onProgress))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if m := s.snapshot(name); m.rounds != nil {
			byName[name].Round = m.rounds.last.Load().Round
		}
		all = append(all, *byName[name])
	}
	return all
}

// mirroredAmong yields the mirrored topics among the named ones, or all if none is named. They are
// sorted by name.
func mirroredAmong(image *metadata.Image, names []string) iter.Seq2[*metadata.Topic, *metadata.Mirrored] {
	if len(names) == 0 {
		return image.MirroredTopics()
	}
	return func(yield func(*metadata.Topic, *metadata.Mirrored) bool) {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			t, mirrored := image.Topic(name), image.Mirrored(name)
			if t != nil && mirrored != nil && !yield(t, mirrored) {
				return
			}
		}
	}
}

// snapshot returns a copy of what runs of a mirror. Its fields are zero if nothing runs.
func (s *Service) snapshot(name string) (m running) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.mirrors[name]; found != nil {
		m = *found
	}
	return m
}

// topicStatus describes a topic, with the partitions that this broker leads. mirrored may be nil.
func (s *Service) topicStatus(
	image *metadata.Image, m *metadata.Mirror, t *metadata.Topic, mirrored *metadata.Mirrored, onProgress progressFunc,
) mirror.Topic {
	status := mirror.Topic{Name: t.Name, ID: metadata.TextUUID(t.ID)}
	status.Detail.Partitions = int32(len(t.Partitions))
	status.Detail.IsProtected = config.IsProtected(image.Config(metadata.TopicConfig, t.Name))
	status.Detail.HasSchemas = t.Name == s.o.Target.Config().String("schema.registry.topic")
	if mirrored != nil {
		status.State, status.SourceID = mirrored.State, mirrored.SourceID
		status.Detail.FirstEpoch = mirrored.First
		status.Detail.IsReversed = mirrored.Cuts != nil
		status.Detail.MustAlign = mirrored.IsClosed() && status.Detail.IsReversed && !mirrored.Aligned
	}
	if mirrored.Follows() && m.State == metadata.MirrorPaused {
		status.State = metadata.MirrorPaused
	}
	run := s.snapshot(m.Name)
	for index, mp := range t.Partitions {
		status.Detail.Epoch = max(status.Detail.Epoch, mp.LeaderEpoch)
		if mp.Leader != s.o.NodeID {
			continue
		}
		p, err := s.o.Replicas.PartitionByID(t.ID, int32(index))
		if err != nil {
			continue
		}
		state, err := p.MirrorState()
		if err != nil {
			continue
		}
		partition := s.partitionStatus(int32(index), &state)
		partition.Detail.Obeys = state.LeaderEpoch >= mp.LeaderEpoch
		if mirrored.IsClosed() {
			progress := s.addProgress(&partition, &run, t, mirrored, &state)
			if onProgress != nil && mirrored.Follows() {
				onProgress(&status, &partition, progress)
			}
		}
		status.Partitions = append(status.Partitions, partition)
	}
	return status
}

func (s *Service) partitionStatus(index int32, state *replica.MirrorState) mirror.Partition {
	return mirror.Partition{Partition: index, Leader: s.o.NodeID, End: state.HighWatermark, Detail: mirror.PartitionDetail{
		Epoch: state.LeaderEpoch, Start: state.Start, Stable: state.Stable, LogEnd: state.End, Cut: state.Cut,
		CompactedTo: state.CompactedTo, TieredTo: state.TieredTo, SetAside: state.SetAside, IsBlocked: state.Obstacle != nil,
	}}
}

// addProgress adds the lag and the error to the status of a partition that is not open.
func (s *Service) addProgress(
	p *mirror.Partition, run *running, t *metadata.Topic, mirrored *metadata.Mirrored, state *replica.MirrorState,
) copier.Progress {
	p.Lag = mirror.Unknown
	if run.definition == nil {
		if mirrored.Follows() {
			p.Error = fmt.Sprintf("mirror %s was deleted; open the topic with gregor mirror failover, or delete it", mirrored.Mirror)
		}
		return copier.Progress{}
	}
	progress, found := run.copier.Progress(keyOf(t.Name, t.ID, p.Partition, mirrored))
	p.Detail.Obeys = p.Detail.Obeys && (!mirrored.Follows() || found && run.copier.Obeys())
	if !found {
		return progress
	}
	if isUndated(&progress) {
		progress.SyncedAt = syncedBefore(&progress, s.leadership(t.Name, p.Partition).newestRecord)
	}
	p.Lag = lagOf(&progress, state)
	p.LagSeconds = behindOf(&progress, state, run.definition.State == metadata.MirrorPaused, time.Now()).Seconds()
	p.Missed = progress.Missed
	p.Detail.IsVerified = progress.IsVerified
	p.Detail.CaughtUpMs = progress.CaughtUpAt.UnixMilli()
	if mirrored.Follows() {
		p.Error = errorOf(&progress, state)
	}
	return progress
}

// lagOf returns the number of offsets that the source has and the partition has not committed.
func lagOf(progress *copier.Progress, state *replica.MirrorState) int64 {
	if progress.SourceEnd < 0 {
		return mirror.Unknown
	}
	return max(progress.SourceEnd-max(state.Cut, progress.SourceStart), 0)
}

// behindOf returns how long ago the partition last had all records of the source. Records that wait
// for their commit do not count.
func behindOf(progress *copier.Progress, state *replica.MirrorState, isPaused bool, now time.Time) time.Duration {
	behind := now.Sub(progress.SyncedAt).Round(time.Millisecond)
	switch {
	case progress.SourceEnd > state.End:
		return behind
	case isPaused && !progress.IsVerified && progress.Err == nil && progress.SourceEnd == state.End:
		return 0 // A pause compares no records, so the offsets are all that can be known.
	case behind <= quietFor:
		return 0
	}
	return behind
}

// errorOf says why a partition that follows does not get the records of its source, or returns "".
func errorOf(progress *copier.Progress, state *replica.MirrorState) string {
	// The source reads its last stable offset after its end, so it may have passed that end.
	isCaughtUp := state.HighWatermark == state.End && state.End == progress.SourceEnd && progress.SourceStable <= progress.SourceEnd
	switch {
	case state.Obstacle != nil:
		return state.Obstacle.Error()
	case progress.Err != nil:
		return progress.Err.Error()
	case isCaughtUp && max(state.Stable, progress.SourceStart) < progress.SourceStable:
		return fmt.Sprintf("the source has removed the marker of the transaction at offset %d before it was copied, "+
			"so read_committed consumers stop there. Delete the topic here, and it is copied anew", state.Stable)
	}
	return ""
}
