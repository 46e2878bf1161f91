package rebuild

import (
	"cmp"
	"slices"

	"gregor/internal/controller/journal"
)

// relation is how a copy of the metadata stands to what a directory has seen.
type relation int

const (
	unknown   relation = iota // the directory remembers nothing
	confirmed                 // the copy has the very batch that the directory has seen
	presumed                  // that batch would be in the copy's snapshot, and nothing contradicts it
	behind                    // the copy ends before that batch
	forked                    // the copy is of another history
)

func (c *Copy) relationTo(d *Directory) relation {
	seen, image := d.Seen, c.Image
	b := image.Broker(d.NodeID)
	lacksRegistration := image.Offset() < d.BrokerEpoch || b != nil && b.Epoch < d.BrokerEpoch
	switch {
	case lacksRegistration && (seen.IsZero() || c.has(seen)):
		return behind
	case seen.IsZero():
		return unknown
	case c.has(seen):
		return confirmed
	case image.Offset() < seen.Offset:
		// In one history a lower offset has no later epoch, and was not written later.
		if image.Epoch() > seen.Epoch || c.LastData().TimestampMs > seen.TimestampMs {
			return forked
		}
		return behind
	case seen.Offset >= c.MarksFrom, image.Epoch() < seen.Epoch, image.NextProducerID() < d.NextProducerID, lacksRegistration:
		return forked
	}
	return presumed
}

// Covers reports whether the copy has all that some directories have seen, as far as they remember.
func (c *Copy) Covers(dirs []*Directory) bool {
	return !slices.ContainsFunc(dirs, func(d *Directory) bool {
		r := c.relationTo(d)
		return r == behind || r == forked
	})
}

// isConfirmedByAll reports whether each directory with partitions remembers metadata that the copy has.
func (c *Copy) isConfirmedByAll(e Evidence) bool {
	return !slices.ContainsFunc(e.Directories, func(d *Directory) bool { return len(d.Replicas) > 0 && c.relationTo(d) != confirmed })
}

// has reports whether the copy's log has a batch.
func (c *Copy) has(m journal.Mark) bool {
	i, found := slices.BinarySearchFunc(c.Marks, m.Offset, func(m journal.Mark, offset int64) int { return cmp.Compare(m.Offset, offset) })
	return found && c.Marks[i].Epoch == m.Epoch && (c.Marks[i].TimestampMs == m.TimestampMs || c.Marks[i].TimestampMs == 0)
}

// LastData returns the last batch with metadata records in the copy's log; zero if it has none.
func (c *Copy) LastData() journal.Mark {
	for _, m := range slices.Backward(c.Marks) {
		if m.TimestampMs != 0 {
			return m
		}
	}
	return journal.Mark{}
}

// includes reports whether c is known to have all that other has.
func (c *Copy) includes(other *Copy) bool {
	last := other.LastData()
	if last.IsZero() || other.Marks[len(other.Marks)-1].Offset < other.Image.Offset() {
		return false
	}
	i := slices.IndexFunc(c.Marks, func(m journal.Mark) bool { return m.Offset >= last.Offset })
	return i >= 0 && c.Marks[i] == last
}

// rank returns the copies that have records, the best first.
//
// The highest offset does not make the best copy. A controller that was restored from a backup, or formatted again, writes
// records of its own, and may soon be ahead of the true history. But no broker acts on them. So what counts is, in this order:
// that no broker has seen another history, that no broker has seen more, that the copy knows the topics in the directories, that
// it is no blank fork, and only then Raft's own order. A copy that another one continues is never the best.
func rank(e Evidence) []*Copy {
	type key struct{ continued, forked, behind, unknownTopics, blank int }
	keys := map[*Copy]key{}
	copies := slices.DeleteFunc(slices.Clone(e.Copies), (*Copy).IsEmpty)
	for _, c := range copies {
		k := key{forked: brokersWith(e, c, forked), behind: brokersWith(e, c, behind), unknownTopics: unknownTopics(e, c)}
		if slices.ContainsFunc(copies, func(o *Copy) bool { return o.includes(c) && !c.includes(o) && brokersWith(e, o, forked) <= k.forked }) {
			k.continued = 1
		}
		if c.isBlankFork(e) {
			k.blank = 1
		}
		keys[c] = k
	}
	isOther := func(c *Copy) int {
		if c.Kind == Replaced {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(copies, func(a, b *Copy) int {
		x, y := keys[a], keys[b]
		return cmp.Or(x.continued-y.continued, x.forked-y.forked, x.behind-y.behind, x.unknownTopics-y.unknownTopics, x.blank-y.blank,
			cmp.Compare(b.Image.Epoch(), a.Image.Epoch()), cmp.Compare(b.Image.Offset(), a.Image.Offset()), isOther(a)-isOther(b))
	})
	return copies
}

// isBlankFork reports whether a copy knows of no topic, while some node has seen another history. Voters that were formatted again
// write such a copy, and nothing else shows that if no directory has a partition.
func (c *Copy) isBlankFork(e Evidence) bool {
	isBlank := c.Image.NumTopics() == 0 && len(c.Deleted) == 0 && sizeOf(c.Image.Trash()) == 0
	return isBlank && slices.ContainsFunc(e.Directories, func(d *Directory) bool { return c.relationTo(d) == forked })
}

// brokersWith counts the nodes with partitions to which a copy stands in a relation.
func brokersWith(e Evidence, c *Copy, r relation) int {
	nodes := map[int32]bool{}
	for _, d := range e.Directories {
		if c.relationTo(d) == r && e.hasPartitions(d.NodeID) {
			nodes[d.NodeID] = true
		}
	}
	return len(nodes)
}

func (e Evidence) hasPartitions(node int32) bool {
	return slices.ContainsFunc(e.Directories, func(d *Directory) bool { return d.NodeID == node && len(d.Replicas) > 0 })
}

// unknownTopics counts the topics in the directories that a copy neither has nor has deleted.
func unknownTopics(e Evidence, c *Copy) int {
	topics := e.topicsWithLog(func(r Replica) bool { return !r.Stray && !r.TopicID.IsZero() && c.Image.TopicByID(r.TopicID) == nil })
	for _, id := range c.Deleted {
		delete(topics, id)
	}
	return len(topics)
}
