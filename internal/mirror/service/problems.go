package service

import (
	"fmt"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/ident"
)

// missedIsNews is how long missed records are a problem.
const missedIsNews = time.Hour

// ReportProblems reports the errors of the mirrors. Pass it to [health.Board.Watch].
func (s *Service) ReportProblems(report health.Report) {
	if s.isIdle() {
		return
	}
	image := s.o.Target.Image()
	mirrors := s.report(image, mirror.Question{}, func(t *mirror.Topic, p *mirror.Partition, progress copier.Progress) {
		reportPartition(report, t, p, &progress)
	})
	for i := range mirrors {
		m := &mirrors[i]
		run := s.snapshot(m.Name)
		if run.rounds != nil {
			run.rounds.last.Load().report(report, m.Name)
		}
		if m.State == metadata.MirrorPaused {
			reportPause(report, m, run.stateSince, responsibleIn(image) == s.o.NodeID)
		}
		s.reportTakeover(report, m, &run)
	}
}

func reportPartition(report health.Report, t *mirror.Topic, p *mirror.Partition, progress *copier.Progress) {
	subject := ident.TopicPartition{Topic: t.Name, Partition: p.Partition}
	if p.Error != "" && t.State != metadata.MirrorPaused {
		report(health.Problem{Kind: health.MirrorStalled, Subject: subject.String(), Detail: p.Error, Since: progress.FailingSince})
	}
	if p.Missed > 0 && time.Since(progress.MissedAt) < missedIsNews {
		detail := "the copy lacks " + words.Count(p.Missed, "offset")
		report(health.Problem{Kind: health.MirrorMissedRecords, Subject: subject.String(), Detail: detail, Since: progress.MissedAt})
	}
}

func (last *lastRound) report(report health.Report, name string) {
	if len(last.Errors) > 0 {
		detail := strings.Join(last.Errors, "; ")
		report(health.Problem{Kind: health.MirrorIncomplete, Subject: name, Detail: detail, Since: last.failingSince})
	}
	if len(last.Warnings) > 0 {
		detail := strings.Join(last.Warnings, ". ")
		report(health.Problem{Kind: health.MirrorSkips, Subject: name, Detail: detail, Since: last.warningSince})
	}
}

// reportPause reports a paused mirror on one broker, and on each that has an error in it. Such an
// error is not urgent, because a mirror is paused before work on its source.
func reportPause(report health.Report, m *mirror.Mirror, since time.Time, isResponsible bool) {
	problem := health.Problem{Kind: health.MirrorPaused, Subject: m.Name, Since: since}
	for t, p := range mirror.Partitions(m.Topics) {
		if p.Error != "" {
			problem.Detail = fmt.Sprintf("%s also has an error: %s", ident.TopicPartition{Topic: t.Name, Partition: p.Partition}, p.Error)
			break
		}
	}
	if isResponsible || problem.Detail != "" {
		report(problem)
	}
}

// reportTakeover reports the topics that a promotion or a failover has not opened yet.
func (s *Service) reportTakeover(report health.Report, m *mirror.Mirror, run *running) {
	for _, t := range m.Topics {
		problem := health.Problem{Kind: health.MirrorStopped, Subject: t.Name}
		switch {
		case len(t.Partitions) == 0:
			continue
		case t.State == metadata.MirrorStopped:
			problem.Since = s.leadership(t.Name, t.Partitions[0].Partition).since
			problem.Detail = fmt.Sprintf("it takes neither the records of mirror %s nor those of clients", m.Name)
		case t.Follows() && run.definition != nil && m.State == metadata.MirrorEnded:
			problem.Since = run.stateSince
			problem.Detail = fmt.Sprintf("mirror %s copies its records, but no longer its settings and the offsets of groups", m.Name)
		}
		if !problem.Since.IsZero() {
			report(problem)
		}
	}
}
