package records

import (
	"strconv"
	"strings"
	"time"

	"gregor/internal/admin/records/filter"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/when"
	"gregor/internal/cli/tool"
)

// query says which records the user wants.
type query struct {
	scan.Selection
	filter *filter.Filter // filter is nil without --where.
	offset int64
	// first and last are -1 without their options.
	first, last int64
	follow      bool
}

type queryFlags struct {
	partition, from, to, offset, where, first, last, follow *tool.Flag
}

func newQueryFlags(f *tool.Flags) queryFlags {
	return queryFlags{
		last:      f.Long("last", "count", "Print only this many of the newest records that match."),
		first:     f.Long("first", "count", "End after this many records."),
		from:      f.String("from", "time", "Only records of this time or later: "+when.Forms+"."),
		to:        f.String("to", "time", "Only records before this time."),
		where:     f.String("where", "filter", "Only records that match. It can use key, value, headers, partition, offset and timestamp."),
		follow:    f.Switch("follow", "Wait for new records at the end. With --last 0, print only new records."),
		partition: f.String("partition", "number,...", "Only these partitions.").Repeatable(),
		offset:    f.Long("offset", "offset", "Begin at this offset in each partition."),
	}
}

func (f queryFlags) read(now time.Time) (q query, err error) {
	q = query{first: -1, last: -1, follow: f.follow.Seen()}
	if err := tool.Exclude(f.follow, f.to); err != nil {
		return q, err
	}
	for option, count := range map[*tool.Flag]*int64{f.first: &q.first, f.last: &q.last, f.offset: &q.offset} {
		if !option.Seen() {
			continue
		}
		*count = option.Int64()
		if *count < 0 {
			return q, tool.Usagef("Option %s is %d, but must be 0 or more", option.Name(), *count)
		}
	}
	for _, word := range strings.FieldsFunc(strings.Join(f.partition.Values(), ","), func(r rune) bool { return r == ',' || r == ' ' }) {
		number, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return q, tool.Usagef("Option partition has %q, but must have numbers such as 0,2", word)
		}
		q.Partitions = append(q.Partitions, int32(number))
	}
	q.From, q.To, err = tool.Period(f.from, f.to, now)
	if err != nil || !f.where.Seen() {
		return q, err
	}
	q.filter, err = filter.Compile(f.where.Value(), now)
	return q, f.where.Invalid(err)
}
