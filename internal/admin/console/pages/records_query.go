package pages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/base/lists"
)

// These query parameters select the decoders for keys and values.
const (
	keyAs   = "key-as"
	valueAs = "value-as"
)

func (r *Request) decoderFields() []view.Field {
	return []view.Field{
		view.Choice(keyAs, "Key as", r.Query.Get(keyAs), codec.Choices()...),
		view.Choice(valueAs, "Value as", r.Query.Get(valueAs), codec.Choices()...),
	}
}

func (r *Request) from() string { return cmp.Or(r.chosen("from"), "newest") }

func (r *Request) searchForm() view.Section {
	return view.Ask("Show", slices.Concat([]view.Field{
		view.Hidden("name", r.name()),
		view.Choice("from", "From", r.from(), "newest", "oldest", "offset", "time"),
		r.queryInput("at", "Offset or time", "42, 15m, 2026-01-31"), r.queryInput("to", "End time", "5m, 2026-02-01"),
		r.queryInput("partition", "Partition", "all"),
	}, r.decoderFields(), []view.Field{
		r.queryInput("key", "Key is", ""), r.queryInput("text", "Contains text", ""),
		r.queryInput("where", "Where", `value.status == "FAILED" && value.amount > 100`),
	})...)
}

func (r *Request) hasFilter() bool {
	return r.Query.Get("key")+r.Query.Get("text")+r.queried("where")+r.queried("to") != ""
}

// follows reports whether the page shows new records as they arrive.
func (r *Request) follows() bool {
	return r.from() == "newest" && r.queried("to") == "" && !r.Query.Has(afterParameter)
}

func (r *Request) source(t *cluster.Topic) (search.Source, error) {
	s := search.Source{
		Budget: r.Searches.Budget, User: r.User, Cluster: r.Kafka.ForScans(), Topic: t.Name, Partitions: len(t.Partitions),
		KeyAs: r.Query.Get(keyAs), ValueAs: r.Query.Get(valueAs),
	}
	if r.Schemas != nil {
		s.Schemas = r.Schemas.Serde
	}
	for _, choice := range []string{s.KeyAs, s.ValueAs} {
		if choice != "" && !slices.Contains(codec.Choices(), choice) {
			return s, invalid("there is no decoder %q; choose one from the list", choice)
		}
	}
	return s, nil
}

// resume reads the parameter resume=PARTITION:OFFSET, which leaves out the lower partitions, and
// the lower offsets of that partition. No page links to it, but bookmarks and scripts have it.
func (r *Request) resume() (partition int32, offset int64, err error) {
	if text := r.Query.Get("resume"); text != "" {
		if _, err := fmt.Sscanf(text, "%d:%d", &partition, &offset); err != nil {
			return 0, 0, invalid("%v", search.ErrStaleCursor)
		}
	}
	return partition, offset, nil
}

func (r *Request) searchedPartitions(t *cluster.Topic) ([]*cluster.Partition, error) {
	partitions, err := partitionsOf(t, r.queried("partition"))
	if err != nil {
		return nil, err
	}
	lowest, _, err := r.resume()
	partitions = lists.Filter(partitions, func(p *cluster.Partition) bool { return p.Partition >= lowest })
	if len(partitions) == 0 {
		err = invalid("%v", search.ErrStaleCursor)
	}
	return partitions, err
}

// searchQuery reads the search form.
func (r *Request) searchQuery(t *cluster.Topic, partitions []*cluster.Partition) (q *search.Query, err error) {
	q = &search.Query{Key: []byte(r.Query.Get("key")), Text: []byte(r.Query.Get("text")), After: search.Cursor{Now: time.Now()}}
	if r.Query.Has(afterParameter) {
		if q.After, err = r.Searches.Cursors.Parse(t.ID, r.Query.Get(afterParameter)); err != nil {
			return nil, invalid("%v", err)
		}
	}
	q.Where = r.queried("where")
	if err := q.Check(); err != nil {
		// Leave out the lines that draw the place of the mistake. The message has its column.
		sentences := lists.Filter(lines(err.Error()), func(line string) bool { return !strings.HasPrefix(line, " | ") })
		return nil, invalid("%s", strings.Join(sentences, ". "))
	}
	if err := r.readStart(q, partitions); err != nil {
		return nil, err
	}
	return q, r.readEnd(q)
}

func (r *Request) readStart(q *search.Query, partitions []*cluster.Partition) error {
	start, err := r.position(r.from(), q.After.Now)
	if err != nil {
		return err
	}
	q.Backward = start.isEnd
	q.From = start.time
	partition, offset, err := r.resume()
	q.FirstOffsets = map[int32]int64{partition: offset}
	for _, p := range partitions {
		q.Partitions = append(q.Partitions, p.Partition)
		if start.offset > q.FirstOffsets[p.Partition] {
			q.FirstOffsets[p.Partition] = start.offset
		}
	}
	return err
}

func (r *Request) readEnd(q *search.Query) (err error) {
	if r.queried("to") == "" {
		return nil
	}
	q.To, err = parseTime(r.queried("to"), q.After.Now)
	if err == nil && !q.To.After(q.From) {
		return invalid("the end time %s is not after the start %s; choose a later end time",
			view.Time(q.To.UnixMilli()).Text, view.Time(q.From.UnixMilli()).Text)
	}
	return err
}
