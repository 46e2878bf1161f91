package restore

import (
	"cmp"
	"slices"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/resume"
)

// chain is the segments that have the records of a lineage.
type chain struct {
	segments []tiered.Segment // by offset
	gaps     []Range          // between them, by offset
	// foreign counts the offsets from the start on in segments of other lineages.
	foreign      int64
	foreignMs    int64 // when the last of those was copied
	foreignEpoch int32 // the highest in them
}

// chainOf returns as few segments as cover the lineage, which ends with last. A segment may belong to the lineage only in part, and
// a range may have been copied more than once.
func chainOf(all []tiered.Segment, last tiered.Segment, lineage catalog.Lineage) chain {
	type usable struct {
		tiered.Segment
		end int64
	}
	var c chain
	var waiting []usable
	for _, s := range all {
		end := lineage.ValidEnd(s)
		if foreign := s.Last + 1 - max(end, lineage.Start); foreign > 0 {
			c.foreign += foreign
			c.foreignMs = max(c.foreignMs, s.EventMs)
			c.foreignEpoch = max(c.foreignEpoch, resume.LastEpoch(s))
		}
		if end > s.First {
			waiting = append(waiting, usable{s, end})
		}
	}
	slices.SortStableFunc(waiting, func(a, b usable) int { return cmp.Compare(b.end, a.end) })

	// Going down from the end, each step takes the segment that reaches lowest among those that join what is covered.
	c.segments = append(c.segments, last)
	lowest := last
	for covered := last.First; covered > lineage.Start; {
		for len(waiting) > 0 && waiting[0].end >= covered {
			if waiting[0].First < lowest.First {
				lowest = waiting[0].Segment
			}
			waiting = waiting[1:]
		}
		if lowest.First < covered {
			c.segments = append(c.segments, lowest)
			covered = lowest.First
			continue
		}
		if len(waiting) == 0 {
			break
		}
		c.gaps = append(c.gaps, Range{First: waiting[0].end, Last: covered - 1})
		covered = waiting[0].end
	}
	slices.Reverse(c.segments)
	slices.Reverse(c.gaps)
	return c
}

// afterLastGap returns the part of the chain that has no gap, and the segments before it.
func (c chain) afterLastGap() (rest chain, before []tiered.Segment) {
	if len(c.gaps) == 0 {
		return c, nil
	}
	gap := c.gaps[len(c.gaps)-1]
	i := slices.IndexFunc(c.segments, func(s tiered.Segment) bool { return s.First > gap.Last })
	rest = c
	rest.segments = c.segments[i:]
	rest.gaps = nil
	return rest, c.segments[:i]
}
