package pages

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/base/when"
	"gregor/internal/protocol/request"
)

// position is a place in all partitions that the user has chosen. The zero value is the start.
type position struct {
	isEnd  bool
	offset int64
	time   time.Time
}

// chosen returns the kind of position in a query parameter, such as "newest" or "time". An offset
// or a time that the user has typed counts, even if the list beside it was left as it was.
func (r *Request) chosen(parameter string) string {
	where, at := r.Query.Get(parameter), r.queried("at")
	if at == "" || where == "time" {
		return where
	}
	// Only the list can tell an offset of 12 or 13 digits from milliseconds since 1970.
	n, notNumber := strconv.ParseInt(at, 10, 64)
	_, notTime := when.Parse(at, time.Now())
	if notNumber == nil && (where == "offset" || n == 0 || notTime != nil) {
		return "offset"
	}
	return "time"
}

// position reads the field "at". The where argument is "oldest", "newest", "the end", "offset" or
// "time".
func (r *Request) position(where string, now time.Time) (p position, err error) {
	at := r.Query.Get("at")
	switch where {
	case "oldest", "newest", "the end":
		p.isEnd = where != "oldest"
	case "offset":
		p.offset, err = number[int64]("the offset", at)
	case "time":
		p.time, err = parseTime(at, now)
	default:
		err = invalid("%q is not a position in a partition; choose oldest, newest, offset or time", where)
	}
	return p, err
}

// parseTime is like when.Parse. But in released addresses a duration such as 0 or +1h means that
// long ago, and a time before 1970 means the start.
func parseTime(text string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(strings.TrimSpace(text)); err == nil {
		text = ago.String()
	}
	at, err := when.Parse(text, now)
	switch {
	case errors.Is(err, when.ErrBefore1970):
		return time.UnixMilli(0), nil
	case err != nil:
		return at, invalid("%v", err)
	}
	return at, nil
}

// timestamp returns what to ask ListOffsets for.
func (p position) timestamp() int64 {
	switch {
	case p.isEnd:
		return request.Latest
	case p.time.IsZero():
		return request.Earliest
	}
	return p.time.UnixMilli()
}

// locate finds the offset in each partition that corresponds to the position the user chose. It
// also returns the end offsets.
//
// Offsets are clamped to the partition's range. Partitions whose leader does not respond are
// omitted.
func locate(ctx context.Context, r *Request, partitions []*cluster.Partition, where string) (places, ends cluster.Offsets, err error) {
	chosen, err := r.position(where, time.Now())
	if err != nil {
		return nil, nil, err
	}
	ends = r.Kafka.Offsets(ctx, r.state, partitions, request.Latest)
	places = r.Kafka.Offsets(ctx, r.state, partitions, chosen.timestamp())
	for p, offset := range places {
		switch end := ends.Of(p); {
		case end < 0:
			delete(places, p)
		case offset < 0:
			places[p] = end
		default:
			places[p] = min(max(offset, chosen.offset), end)
		}
	}
	return places, ends, nil
}
