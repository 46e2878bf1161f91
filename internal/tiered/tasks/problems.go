package tasks

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/words"
	"gregor/internal/tiered"
	"gregor/internal/tiered/owner"
)

// finding describes a problem of a partition. The zero value means no problem.
type finding struct {
	detail string
	since  time.Time
}

// with returns a copy of f with the given detail. It keeps the time at which the problem was first
// seen.
func (f finding) with(detail string) finding {
	if f.since.IsZero() {
		f.since = time.Now()
	}
	f.detail = detail
	return f
}

func (found *findings) notePlan(f facts, plan deletionPlan) {
	before := *found
	found.laterEpoch = finding{}
	found.gap = finding{}
	found.foreign = finding{}
	if plan.laterEpoch >= 0 {
		found.laterEpoch = before.laterEpoch.with(laterEpochText(plan.laterEpoch, f.role.Epoch))
	}
	if !plan.gap.isEmpty() {
		found.gap = before.gap.with(fmt.Sprintf("offsets %d to %d are neither on the leader's disk nor in a remote segment of its log; "+
			"deleting the records before offset %d gives them up", plan.gap.first, plan.gap.end-1, plan.gap.end))
	}
	if plan.foreign.segments > 0 {
		found.foreign = before.foreign.with(fmt.Sprintf("the store has %s with %s that the leader's log does not have",
			words.Count(plan.foreign.segments, "segment"), words.Size(plan.foreign.bytes)))
	}
}

func laterEpochText(remote, leader int32) string {
	return fmt.Sprintf("the store has records of leader epoch %d, and this broker leads in epoch %d", remote, leader)
}

// reportProblems reports the current problems to the health board.
func (t *Tasks) reportProblems(report health.Report) {
	copies := t.copies.failures()
	reportFailures(report, health.RemoteCopyFailing, t.surveys.failures())
	deletions := t.deletions.failures()
	maps.Copy(deletions, t.expiries.failures())
	reportFailures(report, health.RemoteDeletionFailing, deletions)
	ofCatalog := t.noticeChecks.failures()
	for id, f := range t.offloads.failures() {
		if errors.As(f.last, &clusterError{}) {
			ofCatalog[id] = f
		} else if errors.Is(f.last, owner.ErrNotYet) {
			copies[id] = f
		} else if !owner.IsRefusal(f.last) { // owner.Guard reports ownership problems itself
			finding{f.last.Error(), f.since}.report(report, health.RemoteCopiesNotFound, id)
		}
	}
	reportFailures(report, health.RemoteCopyFailing, copies)
	reportFailures(report, health.RemoteMetadataUnavailable, ofCatalog)
	for topic, since := range t.sweeper.unknownTopics() {
		const detail = "the topic is not in the metadata, and no broker has recorded its deletion"
		report(health.Problem{Kind: health.RemoteTopicUnknown, Subject: topic, Detail: detail, Since: since})
	}
	for id, p := range *t.partitions.Load() {
		found := p.currentFindings()
		found.laterEpoch.report(report, health.RemoteEpochAhead, id)
		found.gap.report(report, health.RemoteRecordsMissing, id)
		found.foreign.report(report, health.RemoteOtherHistory, id)
		if stats := found.stats; !stats.CopyDueSince.IsZero() {
			detail := fmt.Sprintf("%s with %s not copied", words.Count(stats.CopyLagSegments, "segment"), words.Size(stats.CopyLagBytes))
			finding{detail, stats.CopyDueSince}.report(report, health.RemoteCopyBehind, id)
		}
	}
}

func reportFailures(report health.Report, kind health.Kind, failures map[tiered.Partition]failure) {
	for id, f := range failures {
		finding{f.last.Error(), f.since}.report(report, kind, id)
	}
}

func (f finding) report(report health.Report, kind health.Kind, id tiered.Partition) {
	if !f.since.IsZero() {
		report(health.Problem{Kind: kind, Subject: id.String(), Detail: f.detail, Since: f.since})
	}
}

// mayLog limits a class of warnings to one a minute for each topic.
func (t *Tasks) mayLog(class string, id tiered.Partition) bool {
	_, allowed := t.logLimit.Allow(logging.Source{}, class, id.Topic)
	return allowed
}
