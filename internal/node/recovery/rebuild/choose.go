package rebuild

import (
	"cmp"
	"slices"

	"gregor/internal/controller/journal"
)

// relation is the result of checking a surviving copy of the metadata log against one log
// directory. The directory records the last metadata batch that its node applied (Directory.Seen),
// and the check looks for that batch in the copy.
type relation int

const (
	// The log directory does not record which metadata batch its node applied last.
	unknown relation = iota
	// This copy of the metadata log contains the batch that the node applied last.
	confirmed
	// In this copy of the metadata log, a snapshot has replaced the batch that the node applied
	// last. So the batch cannot be checked, but there is no sign that the copy has diverged.
	presumed
	// This copy of the metadata log ends before the batch that the node applied last.
	behind
	// This copy of the metadata log has diverged from the log that the node applied.
	forked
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
		// c ends before the last metadata batch that this directory's node applied. If c
		// nevertheless has a later epoch or timestamp than that batch, c has diverged.
		if image.Epoch() > seen.Epoch || c.LastData().TimestampMs > seen.TimestampMs {
			return forked
		}
		return behind
	case seen.Offset >= c.MarksFrom, image.Epoch() < seen.Epoch, image.NextProducerID() < d.NextProducerID, lacksRegistration:
		return forked
	}
	return presumed
}

// Covers reports whether c is recent enough for the given log directories. It returns false if one
// of them shows that its node has applied a metadata batch missing from c.
func (c *Copy) Covers(dirs []*Directory) bool {
	return !slices.ContainsFunc(dirs, func(d *Directory) bool {
		r := c.relationTo(d)
		return r == behind || r == forked
	})
}

// isConfirmedByAll reports whether all log directories with partitions agree with this copy of the
// metadata log. A directory agrees if the copy contains the last batch that the directory's node is
// known to have applied.
func (c *Copy) isConfirmedByAll(e Evidence) bool {
	return !slices.ContainsFunc(e.Directories, func(d *Directory) bool { return len(d.Replicas) > 0 && c.relationTo(d) != confirmed })
}

// has reports whether this copy of the metadata log contains the batch m.
func (c *Copy) has(m journal.Mark) bool {
	i, found := slices.BinarySearchFunc(c.Marks, m.Offset, func(m journal.Mark, offset int64) int { return cmp.Compare(m.Offset, offset) })
	return found && c.Marks[i].Epoch == m.Epoch && (c.Marks[i].TimestampMs == m.TimestampMs || c.Marks[i].TimestampMs == 0)
}

// LastData identifies the last batch that contains metadata records in this copy of the metadata
// log. It returns the zero Mark if there is no such batch.
func (c *Copy) LastData() journal.Mark {
	for _, m := range slices.Backward(c.Marks) {
		if m.TimestampMs != 0 {
			return m
		}
	}
	return journal.Mark{}
}

// includes reports whether c is known to contain all records of other.
func (c *Copy) includes(other *Copy) bool {
	last := other.LastData()
	if last.IsZero() || other.Marks[len(other.Marks)-1].Offset < other.Image.Offset() {
		return false
	}
	i := slices.IndexFunc(c.Marks, func(m journal.Mark) bool { return m.Offset >= last.Offset })
	return i >= 0 && c.Marks[i] == last
}

// rank returns the non-empty copies of the metadata log, the best first.
//
// The copy with the highest offset need not be the best. A controller that was restored from a
// backup, or formatted again, appends records of its own, and may soon be ahead of the real log.
// But no broker acts on these records. So rank prefers a copy by these criteria, in order:
//   - The copy is not a mere prefix of another copy.
//   - Fewer brokers have applied metadata that contradicts the copy.
//   - Fewer brokers have applied metadata beyond the end of the copy.
//   - Fewer of the topics in the log directories are missing from the copy.
//   - The copy does not look like the work of reformatted controllers (see isBlankFork).
//   - The copy has the higher epoch and offset, as in Raft.
func rank(e Evidence) []*Copy {
	type key struct{ continued, forked, behind, unknownTopics, blank int }
	keys := map[*Copy]key{}
	copies := slices.DeleteFunc(slices.Clone(e.Copies), (*Copy).IsEmpty)
	for _, c := range copies {
		k := key{forked: brokersWith(e, c, forked), behind: brokersWith(e, c, behind), unknownTopics: unknownTopics(e, c)}
		if slices.ContainsFunc(copies, func(o *Copy) bool {
			return o.includes(c) && !c.includes(o) && brokersWith(e, o, forked) <= k.forked
		}) {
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

// isBlankFork reports whether c looks like a new metadata log from reformatted controllers. Such a
// log has never had a topic, and contradicts the metadata that some node has applied.
func (c *Copy) isBlankFork(e Evidence) bool {
	isBlank := c.Image.NumTopics() == 0 && len(c.Deleted) == 0 && sizeOf(c.Image.Trash()) == 0
	return isBlank && slices.ContainsFunc(e.Directories, func(d *Directory) bool { return c.relationTo(d) == forked })
}

// brokersWith compares c, a copy of the metadata log, with what each broker has applied according
// to its log directories. It counts the brokers for which the result is r, for example behind or
// forked. Brokers without partitions do not count.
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

// unknownTopics counts the topics that have logs in the directories, but that the metadata in c
// neither contains nor records as deleted.
func unknownTopics(e Evidence, c *Copy) int {
	topics := e.topicsWithLog(func(r Replica) bool { return !r.Stray && !r.TopicID.IsZero() && c.Image.TopicByID(r.TopicID) == nil })
	for _, id := range c.Deleted {
		delete(topics, id)
	}
	return len(topics)
}
