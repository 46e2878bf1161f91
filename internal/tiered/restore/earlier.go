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

// loadEarlierBackup sets r.backup to the backup at Options.At, and returns the topics that existed
// at that time.
func (r *restorer) loadEarlierBackup(ctx context.Context, plan *Plan, listed *inventory.Inventory) ([]*candidate, error) {
	earlier, err := backup.ReadAt(ctx, r.bucket.Store(), r.bucket.Prefix(), r.clusters, r.At)
	if errors.Is(err, backup.ErrUnreadable) {
		return nil, fmt.Errorf("%w. Choose another time from gregor tiered generations, or move that object away to use the one before it",
			err)
	}
	if err != nil {
		return nil, err
	}
	// Keep the latest producer id and schemas. Clients may still use producer ids assigned after
	// the chosen time, and restored records may refer to later schemas.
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

// withoutLaterTopics removes the topics that were created after Options.At, the point in time that
// is being restored.
//
// A topic counts as old enough if it is in the backup of that time, or if it has a remote segment
// from before that time. The backup alone may miss topics, because release 0.3.0 and Apache Kafka
// have kept no history of backups.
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

// keepingAll is used when a topic is restored to the given time, but the backup from that time
// lacks the topic. It derives the topic's description from a later backup.
//
// The purpose of the restore may be to undo a deletion, or a retention that was set too short. So
// the result ignores a later deletion of the topic, and has unlimited retention.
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

// segmentsAt selects the remote segments for restoring a partition to the given time. The saved
// argument holds the partition's offsets from the backup of that time, or is nil. The results are:
//   - earlier: the segments that had been uploaded by then.
//   - continuing: later segments that follow them without a gap or a truncation.
//
// The operator chooses one time for all partitions, perhaps to undo damage in only one of them. The
// later segments are included so that the healthy partitions lose no records.
func segmentsAt(all []tiered.Segment, at time.Time, saved *backup.Log) (earlier, continuing []tiered.Segment) {
	var later []tiered.Segment
	for _, s := range slices.SortedStableFunc(slices.Values(all), resume.CompareNewest) {
		// A leader epoch above the backup's also shows that the segment came later. Its timestamp
		// may not, if the new leader's clock is behind.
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

// isSameCopy reports whether a and b are two uploads of the same local segment. A segment is
// uploaded again if the first upload seems to have failed or to be lost.
func isSameCopy(a, b tiered.Segment) bool {
	return a.First == b.First && a.Last == b.Last && a.Size == b.Size &&
		a.MaxTimestamp == b.MaxTimestamp && slices.Equal(a.Epochs, b.Epochs)
}

// fillsHole reports whether s contains an offset that none of the other segments contains. That
// happens if s was uploaded to replace a segment that the remote store had lost.
func fillsHole(s tiered.Segment, others []tiered.Segment) bool {
	next := s.First
	for _, other := range others {
		if other.First <= next {
			next = max(next, other.Last+1)
		}
	}
	return next <= s.Last
}

// continues reports whether the remote segment s can be the next segment of a restored log. It must
// follow the previous segment (last) without a gap. It must not overwrite records of that segment,
// or of the log that the backup describes (saved). Both last and saved may be nil.
func continues(s tiered.Segment, last *tiered.Segment, saved *backup.Log) bool {
	// Reject s if it overwrites records that had been uploaded at the time of the backup (below
	// saved.Copied). Overwriting later records does not matter, because no restore could recover
	// those.
	if saved != nil && replaces(s, saved.Copied, saved.LeaderEpoch) {
		return false
	}
	if last == nil {
		// s is the first segment, and may start at any offset. Retention may have deleted all
		// segments that existed at the time being restored.
		return true
	}
	// Segments from different brokers may overlap, because replicas roll at different offsets.
	// Reject an overlap between two segments from the same broker: that broker must have lost track
	// of its first upload.
	joins := s.First == last.Last+1 || s.First <= last.Last && s.Broker != last.Broker
	return joins && s.Last >= last.Last && resume.LastEpoch(s) >= resume.LastEpoch(*last) &&
		!replaces(s, last.Last+1, resume.LastEpoch(*last))
}

// replaces reports whether the segment s overwrites part of a log with the given end offset and
// last leader epoch. It does if s has a newer epoch that starts below that end offset.
func replaces(s tiered.Segment, end int64, epoch int32) bool {
	return slices.ContainsFunc(s.Epochs, func(e logfile.EpochStart) bool { return e.Epoch > epoch && e.Start < end })
}

// segmentsOfTime returns the remote segments from which a partition is restored as it was at
// Options.At.
//
// It leaves out the segments that were uploaded after a later DeleteRecords request, because the
// user may be undoing that request. The leader epoch history in those segments begins at the raised
// log start offset. A restored log takes its start offset from its last segment, so it would hide
// the deleted records again.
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
