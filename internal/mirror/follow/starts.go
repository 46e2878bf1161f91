package follow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// A copy may start later than its source. Usually both have the same retention, and the copy has
// only removed expired records sooner. But the source may also keep records that are gone here: its
// retention was raised afterwards, or this cluster has deleted them before a reverse. A mirror only
// appends, so such a copy never becomes complete, although it has no lag.

const (
	// compareStartsEvery is how often the starts are compared, apart from complete rounds.
	// recheckStartsEvery applies while there is a warning, which the operator wants to see go.
	compareStartsEvery = 5 * time.Minute
	recheckStartsEvery = 30 * time.Second
	// clockMargin allows for the clocks of other brokers. A record counts as expired that much
	// earlier.
	clockMargin = time.Minute
)

// startComparison is the result of the last comparison of the log starts.
type startComparison struct {
	at time.Time
	// shortened has the start of each copy that lacks records which the source keeps.
	shortened map[ident.TopicPartition]int64
	err       error // err says why some partitions could not be compared.
}

// reportStarts warns of the copies that lack older records of the source.
func (r *round) reportStarts(ctx context.Context) {
	age := time.Since(r.starts.at)
	if r.isComplete || age > compareStartsEvery || len(r.starts.shortened) > 0 && age > recheckStartsEvery {
		r.starts = r.compareStarts(ctx)
	}
	follows := r.followingNames()
	var shortened []string
	for _, p := range ident.SortedPartitions(r.starts.shortened) {
		if follows[p.Topic] {
			shortened = append(shortened, p.String()+" below offset "+strconv.FormatInt(r.starts.shortened[p], 10))
			r.ShortenedTopics = append(r.ShortenedTopics, p.Topic)
		}
	}
	r.ShortenedTopics = lists.Distinct(r.ShortenedTopics)
	if len(shortened) > 0 {
		r.leaveOut("The source keeps older records that this cluster has removed: %s. Delete such a topic here, and it is copied anew. "+
			"If nobody needs the records, delete them at the source too", words.Some(shortened, namesShown))
	}
	if r.starts.err != nil && r.isComplete {
		r.leaveOut("The mirror could not check whether the copies lack older records of the source: %v", r.starts.err)
	}
}

func (r *round) compareStarts(ctx context.Context) startComparison {
	image := r.target.Image()
	c := startComparison{at: time.Now(), shortened: map[ident.TopicPartition]int64{}}
	// The starts here are read first. They follow those of the source, which would otherwise look
	// older than they are.
	own := r.ownStarts(ctx, image)
	partitions := ident.SortedPartitions(own)
	theirs := r.sourceOffsets(ctx, partitions, request.Earliest)
	byTime := map[int64][]ident.TopicPartition{}
	isSampled := map[string]bool{}
	for _, p := range partitions {
		start, isAnswered := theirs[p]
		c.err = cmp.Or(c.err, start.Err)
		since, isKnown := keptSince(image.Config(metadata.TopicConfig, p.Topic), c.at)
		if !isAnswered || start.Err != nil || start.Offset >= own[p] || !isKnown {
			continue
		}
		// A search by time may read from the source's tiered storage. So an ordinary round tries
		// one partition of each topic, and those of which it has warned.
		if r.isComplete || !isSampled[p.Topic] || r.starts.shortened[p] > 0 {
			byTime[since] = append(byTime[since], p)
		}
		isSampled[p.Topic] = true
	}
	for _, since := range slices.Sorted(maps.Keys(byTime)) {
		for p, firstKept := range r.sourceOffsets(ctx, byTime[since], since) {
			switch {
			case errors.Is(firstKept.Err, request.ErrIncomplete): // All records have expired.
			case firstKept.Err != nil:
				c.err = firstKept.Err
			case firstKept.Offset < own[p]:
				c.shortened[p] = own[p]
			}
		}
	}
	return c
}

// ownStarts returns the log starts of the copies, if they are known and not 0.
func (r *round) ownStarts(ctx context.Context, image *metadata.Image) map[ident.TopicPartition]int64 {
	byLeader := map[int32][]ident.TopicPartition{}
	for _, t := range r.following {
		for index := range t.Partitions {
			if p := image.Partition(t.Name, index); p != nil && p.Leader != metadata.NoLeader {
				byLeader[p.Leader] = append(byLeader[p.Leader], ident.TopicPartition{Topic: t.Name, Partition: index})
			}
		}
	}
	starts := map[ident.TopicPartition]int64{}
	for p, start := range source.ListOffsets(ctx, r.target.to, byLeader, request.Earliest, source.Uncommitted) {
		if start.Err == nil && start.Offset > 0 {
			starts[p] = start.Offset
		}
	}
	return starts
}

// sourceOffsets asks the source for an offset of those partitions that have a leader there.
func (r *round) sourceOffsets(
	ctx context.Context, partitions []ident.TopicPartition, timestamp int64,
) map[ident.TopicPartition]source.Offset {
	byLeader := map[int32][]ident.TopicPartition{}
	for _, p := range partitions {
		if leader := r.view.Topics[p.Topic].Leaders[p.Partition].ID; leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	return source.ListOffsets(ctx, r.atSource, byLeader, timestamp, source.Uncommitted)
}

// keptSince returns the timestamp from which a topic's retention keeps all records. isKnown is
// false if the topic has a limit in bytes, which each replica applies to segments of its own.
func keptSince(settings map[string]string, now time.Time) (ms int64, isKnown bool) {
	if policy, isCopied := settings["cleanup.policy"]; isCopied && !strings.Contains(policy, "delete") {
		return 0, true
	}
	bytes, bytesErr := strconv.ParseInt(settings["retention.bytes"], 10, 64)
	retentionMs, msErr := strconv.ParseInt(settings["retention.ms"], 10, 64)
	switch {
	case bytesErr != nil || msErr != nil || bytes >= 0:
		return 0, false
	case retentionMs < 0:
		return 0, true
	}
	return max(now.Add(clockMargin).UnixMilli()-retentionMs, 0), true
}
