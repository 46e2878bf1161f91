package pages

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/filter"
	"gregor/internal/base/lists"
)

// These query parameters of the list of records are not in its form.
const (
	afterParameter  = "after"  // the token of a search.Cursor
	searchParameter = "search" // the id of a search that has begun
	stopParameter   = "stop"
	exportParameter = "export" // the name of a search.Format
)

// recordList builds the list of a topic's records for one page load or update.
type recordList struct {
	*Request
	topic      *cluster.Topic
	partitions []*cluster.Partition
	source     search.Source
	// address is the query of the page, without the parameters that control a running search.
	address url.Values
}

func records(ctx context.Context, r *Request, page *view.Page) (err error) {
	if r.needsFreshPartitions() {
		if err := r.refresh(ctx); err != nil {
			return err
		}
	}
	l := &recordList{Request: r, address: view.Without(r.Query, searchParameter, stopParameter, exportParameter)}
	if l.topic, err = topicPage(ctx, r, page); err != nil {
		return err
	}
	page.Add(r.searchForm())
	if l.partitions, err = r.searchedPartitions(l.topic); err != nil {
		return err
	}
	if l.source, err = r.source(l.topic); err != nil {
		return err
	}
	if r.Query.Has(exportParameter) {
		return l.export()
	}
	s, err := l.findSearch()
	if err != nil {
		return err
	}
	r.searchID = s.ID
	if !r.Live {
		s.SetStopped(r.Query.Has(stopParameter))
	}
	r.Finish = func(ctx context.Context) error {
		l.watch(ctx, s)
		return cmp.Or(context.Cause(ctx), l.show(page, s.Result()))
	}
	return nil
}

// needsFreshPartitions reports whether the cached state could make the request leave out records.
// An export must know of new partitions, and a search of leaders that have come back.
func (r *Request) needsFreshPartitions() bool {
	t := r.state.Topic(r.name())
	if t == nil || r.Live || r.Query.Has(searchParameter) {
		return false
	}
	return r.Query.Has(exportParameter) || len(reachable(t.Partitions)) < len(t.Partitions)
}

func reachable(partitions []*cluster.Partition) []*cluster.Partition {
	return lists.Filter(partitions, func(p *cluster.Partition) bool { return p.End >= 0 })
}

// findSearch returns the search that the page has begun, or else a new search.
func (l *recordList) findSearch() (*search.Search, error) {
	owner := search.Owner{Session: l.Kafka, TopicID: l.topic.ID, Address: view.With(l.address)}
	s := l.Searches.Find(owner, cmp.Or(l.searchID, l.Query.Get(searchParameter)))
	if s != nil && (!l.follows() || !l.startsOver(s.Result()) && s.Follow(l.ends())) {
		return s, nil
	}
	q, err := l.searchQuery(l.topic, reachable(l.partitions))
	if err != nil {
		return nil, err
	}
	address := l.address // The search must not keep l, which refers to the state of the whole cluster.
	return l.Searches.Add(owner, l.source, q, func(d *search.Decoded) view.Row { return recordRow(address, d) }), nil
}

// startsOver reports whether the view of the newest records has met a failure that may have passed.
// A filter may have to read the whole topic, so a registry that is down does not repeat its search.
func (l *recordList) startsOver(result search.Result) bool {
	hasFailed := result.Err != nil && !errors.Is(result.Err, filter.ErrTooCostly)
	return !result.Unfinished && (hasFailed || result.RegistryDown && !l.hasFilter())
}

func (l *recordList) ends() map[int32]int64 {
	ends := map[int32]int64{}
	for _, p := range l.partitions {
		ends[p.Partition] = p.End
	}
	return ends
}

// watch waits for the search, but not for long if the client can be shown the progress.
func (l *recordList) watch(ctx context.Context, s *search.Search) {
	patience := time.Second
	switch {
	case !l.Updates:
		s.Watch(ctx)
		return
	case !l.hasFilter():
		patience = briefSearch
	case l.Live:
		patience = 100 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s.Watch(ctx)
}

func (l *recordList) export() error {
	format, err := search.FormatNamed(l.Query.Get(exportParameter))
	if err != nil {
		return invalid("%v", err)
	}
	for _, p := range l.partitions {
		if p.End < 0 {
			return invalid("%s", unreachableText(p))
		}
	}
	q, err := l.searchQuery(l.topic, l.partitions)
	if err != nil {
		return err
	}
	l.Download = &Download{l.topic.Name + format.FileSuffix, format.ContentType, func(ctx context.Context, w io.Writer) error {
		return l.source.Export(ctx, q, format, w)
	}}
	return nil
}
