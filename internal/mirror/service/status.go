package service

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

const (
	// quietFor is how long a partition counts as up to date after the source was last heard. It
	// covers a long poll, and the time between two looks at a paused partition.
	quietFor = 3 * time.Second
	// missedIsNews is how long missed records are a problem.
	missedIsNews = time.Hour
)

// status returns what this broker knows about the named mirror, or about all if the name is "".
func (s *Service) status(name string) mirror.Answer {
	image := s.o.Target.Image()
	a := mirror.Answer{Offset: image.Offset(), Responsible: responsibleIn(image)}
	s.report(image, name, func(m mirror.Mirror, _ *lastRound) { a.Mirrors = append(a.Mirrors, m) }, nil)
	return a
}

// report calls each for the mirrors, in the order of their names, and onProgress for the partitions
// that follow and that this broker leads. onProgress may be nil. A mirror that was deleted is
// reported if it is asked for by name, or if a topic of it has come back from the trash.
func (s *Service) report(
	image *metadata.Image, name string, each func(mirror.Mirror, *lastRound), onProgress func(string, *mirror.Partition, copier.Progress),
) {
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
	for t, mirrored := range image.MirroredTopics() {
		if mirrored.Mirror == name || name == "" && (byName[mirrored.Mirror] != nil || mirrored.IsClosed()) {
			m := find(mirrored.Mirror)
			m.Topics = append(m.Topics, s.topicStatus(image, &m.Mirror, t, mirrored, onProgress))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		last := &lastRound{}
		if m := s.snapshot(name); m.rounds != nil {
			last = m.rounds.last.Load()
		}
		byName[name].Round = last.Round
		each(*byName[name], last)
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
	image *metadata.Image, m *metadata.Mirror, t *metadata.Topic, mirrored *metadata.Mirrored,
	onProgress func(string, *mirror.Partition, copier.Progress),
) mirror.Topic {
	status := mirror.Topic{Name: t.Name, ID: metadata.TextUUID(t.ID)}
	status.Detail.Partitions = int32(len(t.Partitions))
	status.Detail.IsProtected = config.IsProtected(image.Config(metadata.TopicConfig, t.Name))
	status.Detail.HasSchemas = t.Name == s.o.Target.Config().String("schema.registry.topic")
	if mirrored != nil {
		status.State, status.SourceID = mirrored.State, mirrored.SourceID
		status.Detail.MustAlign = mirrored.Follows() && mirrored.Cuts != nil && !mirrored.Aligned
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
			progress := addProgress(&partition, &run, t, mirrored, &state)
			if onProgress != nil && mirrored.Follows() {
				onProgress(t.Name, &partition, progress)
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
func addProgress(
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
	if progress.SourceEnd >= 0 {
		p.Lag = max(progress.SourceEnd-state.Cut, 0)
	}
	// Records that wait for their commit do not make a lag in seconds.
	if behind := time.Since(progress.SyncedAt); behind > quietFor || progress.SourceEnd > state.End {
		p.LagSeconds = behind.Round(time.Millisecond).Seconds()
	}
	p.Missed = progress.Missed
	p.Detail.IsVerified = progress.IsVerified
	p.Detail.CaughtUpMs = progress.CaughtUpAt.UnixMilli()
	isCaughtUp := state.HighWatermark == state.End && state.End == progress.SourceEnd
	switch {
	case !mirrored.Follows():
	case state.Obstacle != nil:
		p.Error = state.Obstacle.Error()
	case progress.Err != nil:
		p.Error = progress.Err.Error()
	case isCaughtUp && max(state.Stable, progress.SourceStart) < progress.SourceStable:
		p.Error = fmt.Sprintf("the source has removed the marker of the transaction at offset %d before it was copied, "+
			"so read_committed consumers stop there. Delete the topic here, and it is copied anew", state.Stable)
	}
	return progress
}

// logs describes the named topics for a reverse, as the topics of a mirror without a name.
func (s *Service) logs(names []string) mirror.Answer {
	image := s.o.Target.Image()
	var all mirror.Mirror
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		t := image.Topic(name)
		if t == nil {
			continue
		}
		mirrored := image.Mirrored(name)
		status := s.topicStatus(image, &all.Mirror, t, mirrored, nil)
		for i := range status.Partitions {
			at := &status.Partitions[i]
			at.Error = ""
			p, err := s.o.Replicas.PartitionByID(t.ID, at.Partition)
			if err == nil && mirrored != nil && !mirrored.IsClosed() {
				at.Detail.IsCutExact, err = p.IsCutExact()
			}
			if err != nil {
				at.Error = err.Error()
			}
		}
		all.Topics = append(all.Topics, status)
	}
	return mirror.Answer{Offset: image.Offset(), Responsible: responsibleIn(image), Mirrors: []mirror.Mirror{all}}
}

// isIdle reports whether this broker knows of no mirror.
func (s *Service) isIdle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mirrors) == 0
}

// Stats are the figures of one mirror on one broker.
type Stats struct {
	mirror.Mirror
	CopiedBytes int64
}

// Stats returns the mirrors with the partitions that this broker leads.
func (s *Service) Stats() (all []Stats) {
	if s.isIdle() {
		return nil
	}
	s.report(s.o.Target.Image(), "", func(m mirror.Mirror, _ *lastRound) {
		stats := Stats{Mirror: m}
		if run := s.snapshot(m.Name); run.copier != nil {
			stats.CopiedBytes = run.copier.CopiedBytes()
		}
		all = append(all, stats)
	}, nil)
	return all
}

// ReportProblems reports the errors of the mirrors. Pass it to [health.Board.Watch].
func (s *Service) ReportProblems(report health.Report) {
	if s.isIdle() {
		return
	}
	ofMirror := func(m mirror.Mirror, last *lastRound) {
		if len(m.Errors) > 0 {
			report(health.Problem{Kind: health.MirrorIncomplete, Subject: m.Name, Detail: m.Errors[0], Since: last.failingSince})
		}
		if len(m.Warnings) > 0 {
			report(health.Problem{Kind: health.MirrorSkips, Subject: m.Name, Detail: m.Warnings[0], Since: last.warningSince})
		}
	}
	s.report(s.o.Target.Image(), "", ofMirror, func(topic string, p *mirror.Partition, progress copier.Progress) {
		subject := ident.TopicPartition{Topic: topic, Partition: p.Partition}.String()
		if p.Error != "" {
			report(health.Problem{Kind: health.MirrorStalled, Subject: subject, Detail: p.Error, Since: progress.FailingSince})
		}
		if p.Missed > 0 && time.Since(progress.MissedAt) < missedIsNews {
			detail := fmt.Sprintf("%d offsets were deleted at the source before they were copied", p.Missed)
			report(health.Problem{Kind: health.MirrorMissedRecords, Subject: subject, Detail: detail, Since: progress.MissedAt})
		}
	})
}
