package fetch

import (
	"gregor/internal/storage/replica"

	lru "github.com/hashicorp/golang-lru/v2"
)

// maxGaps keeps the gaps of a broker within about a megabyte.
const maxGaps = 8192

// gaps remembers runs of batches that have nothing for old consumers, with the offset after each.
// Such a consumer asks for the start of a run until it gets a record. If each request began there,
// the consumer might never cross a run that takes several downloads from the remote tier.
type gaps struct {
	// ends is an LRU cache. The interface keeps its generic code from being compiled again in every
	// package that uses this one.
	ends interface {
		Add(start gapStart, end int64) (hasEvicted bool)
		Get(start gapStart) (end int64, isKnown bool)
	}
}

// gapStart includes the leader epoch, because after an unclean election the same offsets may have
// records. Within an epoch the leader only appends, and compaction only removes records.
type gapStart struct {
	topic       [16]byte
	partition   int32
	leaderEpoch int32
	offset      int64
}

func newGaps() gaps {
	ends, _ := lru.New[gapStart, int64](maxGaps) // Only a size below 1 is an error.
	return gaps{ends}
}

// startOfGap must be called before the read that finds the gap, because the epoch may change.
func startOfGap(p *replica.Partition, offset int64) gapStart {
	_, epoch := p.Leader()
	return gapStart{topic: p.TopicID(), partition: p.Index(), leaderEpoch: epoch, offset: offset}
}

// add notes that nothing lies between start and end, which must be greater.
func (g gaps) add(start gapStart, end int64) { g.ends.Add(start, end) }

// skip returns the first offset from start on that is in no known gap. It joins adjacent gaps.
func (g gaps) skip(start gapStart) int64 {
	for at := start; ; {
		end, isKnown := g.ends.Get(at)
		if !isKnown {
			return at.offset
		}
		g.add(start, end)
		at.offset = end
	}
}
