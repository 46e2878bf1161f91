package follow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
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
	// unchecked says for some topics why a partition could not be compared.
	unchecked map[string]string
}

func (c *startComparison) fail(p ident.TopicPartition, cause any) {
	c.unchecked[p.Topic] = fmt.Sprintf("%s: %v", p, cause)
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
	if r.isComplete {
		r.UncheckedTopics = r.starts.unchecked
	}
}

func (r *round) compareStarts(ctx context.Context) startComparison {
	image := r.target.Image()
	c := startComparison{at: time.Now(), shortened: map[ident.TopicPartition]int64{}, unchecked: map[string]string{}}
	// The starts here are read first. They follow those of the source, which would otherwise look
	// older than they are.
	own := r.ownStarts(ctx, &c)
	partitions := ident.SortedPartitions(own)
	theirs := r.sourceOffsets(ctx, partitions, request.Earliest)
	byTime := map[int64][]ident.TopicPartition{}
	isSampled := map[string]bool{}
	for _, p := range partitions {
		if theirs[p].Err != nil {
			c.fail(p, theirs[p].Err)
		}
		if theirs[p].Err != nil || theirs[p].Offset >= own[p] {
			continue
		}
		// A search by time may read from the source's tiered storage. So an ordinary round tries
		// one partition of each topic, and those of which it has warned.
		if r.isComplete || !isSampled[p.Topic] || r.starts.shortened[p] > 0 {
			since := keptSince(image.Config(metadata.TopicConfig, p.Topic), c.at)
			byTime[since] = append(byTime[since], p)
		}
		isSampled[p.Topic] = true
	}
	for _, since := range slices.Sorted(maps.Keys(byTime)) {
		for p, firstKept := range r.sourceOffsets(ctx, byTime[since], since) {
			switch {
			case errors.Is(firstKept.Err, request.ErrIncomplete): // All records have expired.
			case firstKept.Err != nil:
				c.fail(p, firstKept.Err)
			case firstKept.Offset < own[p]:
				c.shortened[p] = own[p]
			}
		}
	}
	return c
}

// ownStarts returns the log starts of the copies that have removed records, and have room for more.
// It notes in c the copies of which that is unknown.
func (r *round) ownStarts(ctx context.Context, c *startComparison) map[ident.TopicPartition]int64 {
	image := r.target.Image()
	answers := r.ownPartitions(ctx, mirror.AskStatus, nil)
	// Only the size needs the disks, so the leaders are asked for it only if it matters.
	var limited []string
	for name, partitions := range answers {
		hasRemoved := slices.ContainsFunc(partitions, func(p mirror.Partition) bool { return p.Detail.Start > 0 })
		if hasRemoved && sizeLimit(image.Config(metadata.TopicConfig, name)) >= 0 {
			limited = append(limited, name)
			delete(answers, name)
		}
	}
	if len(limited) > 0 {
		maps.Copy(answers, r.ownPartitions(ctx, mirror.AskLogs, limited))
	}
	starts := map[ident.TopicPartition]int64{}
	for _, t := range r.following {
		limit := sizeLimit(image.Config(metadata.TopicConfig, t.Name))
		for index := range t.Partitions {
			name := ident.TopicPartition{Topic: t.Name, Partition: index}
			if int(index) >= len(answers[t.Name]) || answers[t.Name][index].Leader == mirror.Unknown {
				c.fail(name, "no leader answers here")
				continue
			}
			switch p := &answers[t.Name][index]; {
			case p.Detail.Start == 0:
			case limit >= 0 && (p.Detail.Bytes == mirror.Unknown || p.Lag == mirror.Unknown):
				c.fail(name, "its leader here does not know yet how large the copy will be")
			case limit >= 0 && (p.Detail.Bytes >= limit || p.Lag > 0):
				// Retention by size leaves at least the limit, so older records of a copy with that
				// size have expired. A copy that lags may still reach the size. The last round of a
				// promotion comes when nothing lags.
			default:
				starts[name] = p.Detail.Start
			}
		}
	}
	return starts
}

// ownPartitions returns the status of the partitions here, by topic. It lacks what nobody answers.
func (r *round) ownPartitions(ctx context.Context, kind mirror.Kind, topics []string) map[string][]mirror.Partition {
	// A broker with a slow disk keeps saying that its answer is pending, so no request times out.
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	status, _ := mirror.Collect(ctx, r.target.to, mirror.Question{Kind: kind, Mirror: r.mirror.Name, Topics: topics})
	partitions := map[string][]mirror.Partition{}
	for _, m := range status.Mirrors {
		for _, t := range m.Topics {
			partitions[t.Name] = t.Partitions
		}
	}
	return partitions
}

// sourceOffsets asks the leaders at the source for an offset of each partition.
func (r *round) sourceOffsets(
	ctx context.Context, partitions []ident.TopicPartition, timestamp int64,
) map[ident.TopicPartition]source.Offset {
	leaderOf := func(p ident.TopicPartition) int32 { return r.view.Topics[p.Topic].Leaders[p.Partition].ID }
	return offsetsOf(ctx, r.atSource, partitions, leaderOf, timestamp)
}

// deletes reports whether retention applies to a topic.
func deletes(settings map[string]string) bool {
	policy, isCopied := settings["cleanup.policy"]
	return !isCopied || strings.Contains(policy, "delete")
}

// sizeLimit returns the retention.bytes that applies to a topic, or a negative number.
func sizeLimit(settings map[string]string) int64 {
	bytes, err := strconv.ParseInt(settings["retention.bytes"], 10, 64)
	if err != nil || !deletes(settings) || metadata.IgnoresSizeLimit(settings) {
		return -1
	}
	return bytes
}

// keptSince returns the timestamp from which a topic's retention.ms keeps all records.
func keptSince(settings map[string]string, now time.Time) (ms int64) {
	retentionMs, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	if err != nil || retentionMs < 0 || !deletes(settings) {
		return 0
	}
	return max(now.Add(clockMargin).UnixMilli()-retentionMs, 0)
}
