package restore

import (
	"cmp"
	"slices"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/resume"
)

// chain is the sequence of remote segments from which one partition's log is restored.
type chain struct {
	segments []tiered.Segment // sorted by offset
	gaps     []Range          // ranges missing between the segments, sorted by offset
	// foreign counts the offsets that an unclean election removed from the log, but that are still
	// in the remote store. They are not restored. Offsets below the log start are not counted.
	foreign      int64
	foreignMs    int64 // latest upload time of the segments counted in foreign
	foreignEpoch int32 // highest leader epoch of the segments counted in foreign
}

// chainOf selects the fewest remote segments needed to restore a log up to the given last segment.
// Segments may overlap. Only the part of a segment that matches lineage, the log's leader epoch
// history, is used.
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

	// Work backward from the last segment. Of the segments that adjoin or overlap the range covered
	// so far, take the one that starts earliest.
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

// afterLastGap splits the segments at the last gap in their offsets. It returns the segments after
// the gap, and those before it.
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
