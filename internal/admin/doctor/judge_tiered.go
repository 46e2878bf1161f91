package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
)

// spareSegments is how many segments may await upload, or exceed local.retention.bytes, before the
// doctor reports it. It allows for the active segment and one that is being copied or deleted.
const spareSegments = 2

// copyLag is the amount of a tiered topic that is not yet in the remote store. It includes the
// active segments, which cannot be copied yet.
type copyLag struct {
	Topic   string `json:"topic"`
	Offsets int64  `json:"offsets"`
	Bytes   int64  `json:"estimatedBytes"`
}

func (l copyLag) String() string {
	return fmt.Sprintf("copy lag of %s: %s, about %s", named("topic", l.Topic), words.Count(l.Offsets, "offset"), words.Size(l.Bytes))
}

// copyLags returns the lag of each tiered topic, the largest first.
func copyLags(f *facts) []copyLag {
	byTopic := map[string]copyLag{}
	for _, b := range f.Brokers {
		for _, l := range b.Tiered {
			lag := byTopic[l.Topic]
			lag.Topic = l.Topic
			lag.Offsets += max(l.End-l.NotCopied, 0)
			lag.Bytes += b.notCopiedBytes(l)
			byTopic[l.Topic] = lag
		}
	}
	return slices.SortedFunc(maps.Values(byTopic), func(a, b copyLag) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic))
	})
}

// notCopiedBytes estimates the bytes not yet copied to the remote store. It assumes records of
// equal size, because Kafka's protocol reports the copy position only as an offset.
func (b *broker) notCopiedBytes(l tieredLog) int64 {
	if l.End <= l.NotCopied || l.End <= l.LocalStart {
		return 0
	}
	share := min(float64(l.End-l.NotCopied)/float64(l.End-l.LocalStart), 1)
	return int64(share * float64(b.Samples[0].tieredBytes[l.TopicPartition]))
}

// judgeTiered reports segments that are overdue for upload to the remote store, or for local
// deletion. It uses StatusNote, because a short observation cannot show whether a backlog persists.
// Brokers report persistent backlogs themselves.
func judgeTiered(f *facts) (found findings) {
	var behind, kept affected
	for _, b := range f.Brokers {
		for _, l := range b.Tiered {
			if f.topic(l.Topic).copiesAreBehind(b.notCopiedBytes(l)) {
				behind.addPartition(l.TopicPartition, fmt.Sprintf(" (about %s)", words.Size(b.notCopiedBytes(l))))
			}
		}
		sizes := b.Samples[1].tieredBytes
		for _, p := range ident.SortedPartitions(sizes) {
			if sizes[p] >= b.Samples[0].tieredBytes[p] && f.topic(p.Topic).exceedsLocalRetention(b.Samples[0].tieredBytes[p]) {
				kept.addPartition(p, fmt.Sprintf(" on %s (%s)", b, words.Size(sizes[p])))
			}
		}
	}
	found.addAbout(behind, StatusNote, "More than two segments of a partition wait for their copy to the remote store.",
		"If this lasts, check that the brokers reach the store, and that remote.log.manager.copy.max.bytes.per.second is high enough.")
	found.addAbout(kept, StatusNote, "Replicas keep more on their disks than local.retention.bytes allows.",
		"A segment is deleted when it is copied, at the next check of retention. If this lasts longer than log.retention.check.interval.ms, look at the copy lag.")
	return found
}

func (t *topic) copies() bool { return t.settings["remote.log.copy.disable"] != "true" }

func (t *topic) copiesAreBehind(bytes int64) bool {
	segment, known := t.settings.number("segment.bytes")
	// A backlog is expected if the topic is configured to delay its uploads (KIP-1241).
	lagMs, _ := t.settings.number("remote.copy.lag.ms")
	lagBytes, hasLagBytes := t.settings.number("remote.copy.lag.bytes")
	delayed := lagMs != 0 && (!hasLagBytes || lagBytes != 0)
	return known && t.copies() && !delayed && bytes > spareSegments*segment
}

func (t *topic) exceedsLocalRetention(bytes int64) bool {
	segment, knowsSegment := t.settings.number("segment.bytes")
	limit, knowsLimit := t.settings.number("local.retention.bytes")
	return knowsSegment && knowsLimit && limit >= 0 && t.copies() && bytes-spareSegments*segment > limit
}
