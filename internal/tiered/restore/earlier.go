package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/resume"
)

// goBack makes r.backup that of Options.At, and returns the topics that existed then.
func (r *restorer) goBack(ctx context.Context, plan *Plan, listed *inventory.Inventory) ([]*candidate, error) {
	earlier, err := backup.ReadAt(ctx, r.bucket.Store(), r.bucket.Prefix(), r.clusters, r.At)
	if errors.Is(err, backup.ErrUnreadable) {
		return nil, fmt.Errorf("%w. Choose another time from gregor tiered generations, or move that object away to use the one before it", err)
	}
	if err != nil {
		return nil, err
	}
	// Clients may still have the producer ids that were given since, and later records may name later schemas.
	earlier.NextProducerID = max(earlier.NextProducerID, r.latest.NextProducerID)
	for _, saved := range r.latest.Schemas {
		if r.isLater(saved) {
			earlier.Schemas = append(earlier.Schemas, saved)
		}
	}
	r.backup = earlier
	plan.BackupAt = earlier.At
	if len(earlier.AbsentBrokers) > 0 {
		plan.note("The backup has no generation of %s from that time. If such a broker ran then, the offsets of its groups are missing.",
			words.Named("broker", earlier.AbsentBrokers))
	}
	all, err := r.withoutLaterTopics(ctx, plan, candidatesOf(earlier, listed))
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("the store has no topic from %s or earlier; gregor tiered generations lists the times", backup.TimeText(r.At))
	}
	return all, err
}

// isLater reports whether schemas were saved after Options.At.
func (r *restorer) isLater(saved *backup.SavedSchemas) bool {
	return !r.At.IsZero() && saved.Copy != nil && saved.Copy.At.UnixMilli() > r.At.UnixMilli()
}

// withoutLaterTopics judges the topics that no generation of that time has by their segments. Older releases and Apache Kafka write no
// generations.
func (r *restorer) withoutLaterTopics(ctx context.Context, plan *Plan, all []*candidate) ([]*candidate, error) {
	unsaved := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return c.saved != nil })
	err := r.readManifests(ctx, unsaved)
	if err != nil {
		return nil, err
	}
	var guessed []string
	all = slices.DeleteFunc(all, func(c *candidate) bool { return c.saved == nil && !r.hasEarlierSegment(c) })
	for _, c := range unsaved {
		latest := r.latest.Topics[c.id]
		switch {
		case !r.hasEarlierSegment(c):
			plan.Skipped = append(plan.Skipped, Skipped{Topic: c.name, ID: c.id.String(), Reason: SkippedLater})
		case latest != nil:
			c.name = latest.Name
			c.saved = keepingAll(latest, r.At)
			guessed = append(guessed, c.name)
		}
	}
	if len(guessed) > 0 {
		plan.note("No generation of that time has %s, so groups get no offsets there. The settings are the latest ones, "+
			"but with retention.ms and retention.bytes -1.", words.SomeNamed("topic", guessed, shownTopics))
	}
	return all, nil
}

func (r *restorer) hasEarlierSegment(c *candidate) bool {
	for _, segments := range c.stored {
		for _, stored := range segments {
			if d, isRead := r.manifests[stored.Key]; isRead && d.unusable == nil && d.segment.EventMs <= r.At.UnixMilli() {
				return true
			}
		}
	}
	return false
}

// keepingAll returns a later description of a topic without what may be the very mistake that is to be undone.
func keepingAll(later *backup.Saved, at time.Time) *backup.Saved {
	saved := &backup.Saved{Topic: later.Topic, Defaults: later.Defaults, GroupSettings: later.GroupSettings}
	saved.Settings = map[string]string{}
	maps.Copy(saved.Settings, later.Settings)
	saved.Settings[retentionKey] = "-1"
	saved.Settings[retentionBytesKey] = "-1"
	if saved.Deleted.After(at) {
		saved.Deleted = time.Time{}
	}
	return saved
}

// segmentsAt returns the segments that had been copied at a time, and the later ones that go on from there without a break. To stop
// at the time would cost every sound partition its newer records, only because another one has to go back. saved is the log at that
// time, or nil.
func segmentsAt(all []tiered.Segment, at time.Time, saved *backup.Log) (earlier, continuing []tiered.Segment) {
	var later []tiered.Segment
	for _, s := range slices.SortedStableFunc(slices.Values(all), resume.CompareNewest) {
		// The clock of a later leader may be behind.
		if s.EventMs > at.UnixMilli() || saved != nil && resume.LastEpoch(s) > saved.LeaderEpoch {
			later = append(later, s)
		} else {
			earlier = append(earlier, s)
		}
	}
	var last *tiered.Segment
	if n := len(earlier); n > 0 && (saved == nil || earlier[n-1].Last >= saved.Start) {
		last = &earlier[n-1]
	}
	for _, s := range later {
		switch {
		case continues(s, last, saved):
			continuing = append(continuing, s)
			last = &s
		case last == nil || resume.CompareNewest(s, *last) > 0:
			return earlier, continuing
		case isSameCopy(s, *last) || slices.ContainsFunc(earlier, func(e tiered.Segment) bool { return isSameCopy(s, e) }):
		case len(continuing) == 0 && fillsHole(s, earlier):
			earlier = append(earlier, s)
		default:
			return earlier, continuing
		}
	}
	return earlier, continuing
}

// isSameCopy reports whether one local segment was copied twice, as happens when the first copy seems to have failed or to be lost.
func isSameCopy(a, b tiered.Segment) bool {
	return a.First == b.First && a.Last == b.Last && a.Size == b.Size && a.MaxTimestamp == b.MaxTimestamp && slices.Equal(a.Epochs, b.Epochs)
}

// fillsHole reports whether a segment has an offset that others lack, as the replacement of a lost copy does.
func fillsHole(s tiered.Segment, others []tiered.Segment) bool {
	next := s.First
	for _, other := range others {
		if other.First <= next {
			next = max(next, other.Last+1)
		}
	}
	return next <= s.Last
}

// continues reports whether a segment goes on in the history of the one before it and of a saved log. Either may be nil.
func continues(s tiered.Segment, last *tiered.Segment, saved *backup.Log) bool {
	// A leader that has gone on after the store has replaced only records that no restore can bring back.
	if saved != nil && replaces(s, saved.Copied, saved.LeaderEpoch) {
		return false
	}
	if last == nil {
		return true // retention may have passed the time, and no record of then is left to prefer
	}
	// Replicas cut their segments at different offsets, but one broker only copies an offset again if it has forgotten the first copy.
	joins := s.First == last.Last+1 || s.First <= last.Last && s.Broker != last.Broker
	return joins && s.Last >= last.Last && resume.LastEpoch(s) >= resume.LastEpoch(*last) && !replaces(s, last.Last+1, resume.LastEpoch(*last))
}

// replaces reports whether a segment has records of a later epoch below the end that a log had reached in an epoch.
func replaces(s tiered.Segment, end int64, epoch int32) bool {
	return slices.ContainsFunc(s.Epochs, func(e logfile.EpochStart) bool { return e.Epoch > epoch && e.Start < end })
}

// segmentsOfTime returns the segments of the history that a partition had at Options.At.
//
// A log starts where the leader epochs of its last segment do. So a segment that was copied after a mistaken deletion of records
// would hide them again, although their objects are back. The history then ends before that segment.
func (r *restorer) segmentsOfTime(ctx context.Context, source partitionSource) (segments []tiered.Segment, err error) {
	earlier, continuing := segmentsAt(source.segments, r.At, source.saved)
	hidesEarlier := func(last tiered.Segment) bool {
		e, failure := readEnding(ctx, r.bucket, last)
		if failure != nil && !isUnusable(failure) {
			err = failure
		}
		return failure == nil && slices.ContainsFunc(earlier, func(s tiered.Segment) bool {
			return s.Last < e.epochs[0].Start && (source.saved == nil || s.Last >= source.saved.Start)
		})
	}
	kept := len(continuing)
	if kept > 0 && hidesEarlier(continuing[kept-1]) {
		kept = sort.Search(kept, func(i int) bool { return hidesEarlier(continuing[i]) })
	}
	return append(earlier, continuing[:kept]...), err
}
