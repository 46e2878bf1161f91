package create

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// A chain of a compacted log keeps the records that compaction removes. It begins anew when it is
// bloatFactor times as large as the log, which adds a tenth to what was written for it.
const (
	bloatFactor     = 11
	leastBloatBytes = 16 << 20
)

// Job is the work on one partition. It can be sent to the partition's leader as JSON.
type Job struct {
	Chain       archive.Chain
	Leader      int32
	LeaderEpoch int32
	IsCompacted bool
	// Wanted has the offsets that the generation needs, and Holes those of them that the chain
	// lacks.
	Wanted archive.Range
	Holes  []archive.Range
	// Checks has the pieces that the log must still continue.
	Checks []archive.Piece `json:",omitempty"`
	// TombstonesUntil is the time up to which the log has all tombstones and markers that the chain
	// lacks. It is zero for a new chain.
	TombstonesUntil time.Time `json:",omitzero"`
	// RecentMs is the timestamp from which a batch counts for Result.Producers.
	RecentMs int64
}

// beginChain changes a job so that it copies the whole log into the next chain.
func (j *Job) beginChain() {
	j.Chain.Number++
	j.Holes = []archive.Range{j.Wanted}
	j.Checks = nil
	j.TombstonesUntil = time.Time{}
}

// Result is what a Job has come to.
type Result struct {
	// Chain is the number of the chain that has the offsets from Start on.
	Chain int32
	Start int64
	// HasGaps is set if records were missing between those that were copied.
	HasGaps bool `json:",omitempty"`
	// Spoiled says why the log no longer fits the cut, and IsDenied that the user may not read it.
	Spoiled      string `json:",omitempty"`
	IsDenied     bool   `json:",omitempty"`
	WrittenBytes int64
	// Producers has the producers of recent transactions.
	Producers map[int64]Producer `json:",omitempty"`
}

// Producer is what the batches of a transactional producer show.
type Producer struct {
	LastMs int64
	// RaisesEpoch is set if a commit had a higher epoch than its records.
	RaisesEpoch bool `json:",omitempty"`
}

func (p Producer) with(other Producer) Producer {
	return Producer{LastMs: max(p.LastMs, other.LastMs), RaisesEpoch: p.RaisesEpoch || other.RaisesEpoch}
}

// earlier is a partition in an earlier generation.
type earlier struct {
	archive.Partition
	at           time.Time
	tombstonesMs int64
}

// planJobs chooses the chain of each partition of g. It returns the jobs, with the partitions to
// which they belong.
func (r *run) planJobs(ctx context.Context, g *archive.Generation, c *cut, s *stock) (jobs []Job, places []*archive.Partition) {
	sizes := r.sizesOfLargeChains(ctx, g, c, s)
	// Some logs lose records while they wait: compacted ones, and those that Kafka Streams purges.
	isUrgent := func(t *archive.Topic) bool { return isCompacted(g, t) || isRepartition(t.Name) }
	topics := slices.Clone(g.Topics)
	slices.SortStableFunc(topics, func(a, b *archive.Topic) int { return lists.FalseFirst(isUrgent(b), isUrgent(a)) })
	for _, t := range topics {
		for i := range t.Logs {
			p := &t.Logs[i]
			job := Job{
				Chain: g.ChainOf(t, i), Leader: c.view.Topics[t.Name].Leaders[i].ID, LeaderEpoch: p.LeaderEpoch,
				IsCompacted: isCompacted(g, t),
				Wanted:      archive.Range{From: p.Start, To: p.End}, RecentMs: c.at.Add(-recently).UnixMilli(),
			}
			log := job.Chain.Log
			isNeeded := job.plan(s.chains[log], r.earlier[log], tombstonesMs(g, t), sizes[log])
			p.Chain = job.Chain.Number
			if have := s.chains[log]; have != nil {
				for _, doubted := range have.doubted {
					r.checked[doubted] = true
				}
			}
			if isNeeded {
				jobs = append(jobs, job)
				places = append(places, p)
			}
		}
	}
	return jobs, places
}

// plan fills in what a job must copy, and reports whether it has anything to do. have and was may
// be nil, and logBytes is 0 if it is unknown.
func (j *Job) plan(have *chain, was *earlier, tombstonesMs, logBytes int64) bool {
	j.Holes = []archive.Range{j.Wanted}
	if was != nil {
		j.Chain.Number = was.Chain
	}
	if have == nil || have.number < j.Chain.Number {
		if was != nil && was.Start < was.End && j.IsCompacted {
			j.beginChain() // All pieces are lost; see below.
		}
		return j.Wanted.From < j.Wanted.To
	}
	j.Chain.Number = have.number
	j.Holes = have.lacking(j.Wanted)
	since := time.UnixMilli(have.sinceMs)
	isContinued := was != nil && was.Chain == have.number
	if isContinued {
		since = was.at
		tombstonesMs = min(tombstonesMs, was.tombstonesMs)
	}
	j.TombstonesUntil = since.Add(time.Duration(min(tombstonesMs, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond)
	// To fill a hole with what compaction has left would make older generations look complete.
	hasLostPieces := j.IsCompacted && isContinued && len(j.Holes) > 0 && j.Holes[0].From < was.End
	isBloated := logBytes > 0 && have.sizeBytes/bloatFactor >= logBytes
	if hasLostPieces || isBloated || have.hasOtherKey || have.isBeingPruned(j.Wanted) {
		j.beginChain()
	} else {
		// Even the same end and the same epoch do not prove that an idle log is the same.
		j.Checks = lists.Filter(append(slices.Clone(have.doubted), have.last), func(p archive.Piece) bool { return p.To > j.Wanted.From })
	}
	return j.Wanted.From < j.Wanted.To
}

func earlierOf(previous *archive.Generation) map[archive.Log]*earlier {
	all := map[archive.Log]*earlier{}
	for _, t := range previous.Topics {
		for i, p := range t.Logs {
			all[previous.ChainOf(t, i).Log] = &earlier{p, previous.At, tombstonesMs(previous, t)}
		}
	}
	return all
}

func isCompacted(g *archive.Generation, t *archive.Topic) bool {
	return strings.Contains(g.Setting(t, "cleanup.policy"), "compact")
}

// isRepartition reports whether a topic has the name of one in which Kafka Streams deletes the
// records that it has processed.
func isRepartition(topic string) bool { return strings.HasSuffix(topic, "-repartition") }

// tombstonesMs returns how long a topic keeps tombstones and markers, or 0 if that is unknown.
func tombstonesMs(g *archive.Generation, t *archive.Topic) int64 {
	ms, _ := strconv.ParseInt(g.Setting(t, "delete.retention.ms"), 10, 64)
	return ms
}

// sizesOfLargeChains returns the sizes of the compacted logs whose chains may be bloated. It
// ignores errors, because a bloated chain only costs space.
func (r *run) sizesOfLargeChains(ctx context.Context, g *archive.Generation, c *cut, s *stock) map[archive.Log]int64 {
	logs := map[ident.TopicPartition]archive.Log{}
	byLeader := map[int32][]ident.TopicPartition{}
	for _, t := range g.Topics {
		for i, leader := range c.view.Topics[t.Name].Leaders {
			log := g.ChainOf(t, i).Log
			if have := s.chains[log]; have != nil && have.sizeBytes >= leastBloatBytes && isCompacted(g, t) {
				p := ident.TopicPartition{Topic: t.Name, Partition: int32(i)}
				logs[p] = log
				byLeader[leader.ID] = append(byLeader[leader.ID], p)
			}
		}
	}
	sizes := map[archive.Log]int64{}
	for leader, partitions := range byLeader {
		resp, err := request.NewDescribeLogDirs(partitions...).RequestWith(ctx, r.Client.To(leader))
		if err != nil {
			continue
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					log := logs[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
					sizes[log] = max(sizes[log], p.Size)
				}
			}
		}
	}
	return sizes
}
