package group

import (
	"sync"

	"gregor/internal/coordinator"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests about several groups are split by partition, and the replies are combined.

// part is the share of one partition: the indexes of its groups in the request.
type part struct {
	partition int32
	at        []int
}

// divide assigns n groups to their partitions.
func (s *Service) divide(n int, group func(int) string) []part {
	var parts []part
	byPartition := map[int32]int{}
	for i := range n {
		p := s.PartitionFor(group(i))
		k, ok := byPartition[p]
		if !ok {
			k = len(parts)
			byPartition[p] = k
			parts = append(parts, part{partition: p})
		}
		parts[k].at = append(parts[k].at, i)
	}
	return parts
}

// spread submits one event for each part. take gets the replies and errors, one call at a time. done is called after
// the last one.
func (s *Service) spread(parts []part, event func(part) Event, take func(part, kmsg.Response, error), done func()) {
	if len(parts) == 0 {
		done()
		return
	}
	var mu sync.Mutex
	left := len(parts)
	for _, p := range parts {
		s.runtime.Submit(p.partition, event(p), func(r kmsg.Response, err error) {
			mu.Lock()
			take(p, r, err)
			left--
			last := left == 0
			mu.Unlock()
			if last {
				done()
			}
		})
	}
}

// OffsetFetch answers for the groups of req.Groups. The caller converts versions before 8. Topics are given by name,
// and also by id if the request used ids. If Topics is nil, all offsets are returned.
func (s *Service) OffsetFetch(c Caller, req *kmsg.OffsetFetchRequest, done func(*kmsg.OffsetFetchResponse)) {
	r := kmsg.NewPtrOffsetFetchResponse()
	r.Groups = make([]kmsg.OffsetFetchResponseGroup, len(req.Groups))
	parts := s.divide(len(req.Groups), func(i int) string { return req.Groups[i].Group })
	s.spread(parts, func(p part) Event {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.RequireStable = req.RequireStable
		for _, i := range p.at {
			q.Groups = append(q.Groups, req.Groups[i])
		}
		return Event{Caller: c, Request: q}
	}, func(p part, reply kmsg.Response, err error) {
		for k, i := range p.at {
			if err == nil {
				r.Groups[i] = reply.(*kmsg.OffsetFetchResponse).Groups[k]
				continue
			}
			r.Groups[i] = kmsg.NewOffsetFetchResponseGroup()
			r.Groups[i].Group, r.Groups[i].ErrorCode = req.Groups[i].Group, coordinator.Code(err).Code
		}
	}, func() { done(r) })
}

// withoutDuplicates removes duplicate names: the description of a large group is a million times as long as its name.
func withoutDuplicates(groups []string) []string {
	var wanted []string
	seen := make(map[string]bool, len(groups))
	for _, g := range groups {
		if !seen[g] {
			seen[g] = true
			wanted = append(wanted, g)
		}
	}
	return wanted
}

// DescribeGroups describes each group once.
func (s *Service) DescribeGroups(c Caller, req *kmsg.DescribeGroupsRequest, done func(*kmsg.DescribeGroupsResponse)) {
	r := kmsg.NewPtrDescribeGroupsResponse()
	wanted := withoutDuplicates(req.Groups)
	r.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(wanted))
	parts := s.divide(len(wanted), func(i int) string { return wanted[i] })
	s.spread(parts, func(p part) Event {
		q := kmsg.NewPtrDescribeGroupsRequest()
		for _, i := range p.at {
			q.Groups = append(q.Groups, wanted[i])
		}
		return Event{Caller: c, Request: q}
	}, func(p part, reply kmsg.Response, err error) {
		for k, i := range p.at {
			if err == nil {
				r.Groups[i] = reply.(*kmsg.DescribeGroupsResponse).Groups[k]
				continue
			}
			r.Groups[i] = kmsg.NewDescribeGroupsResponseGroup()
			r.Groups[i].Group, r.Groups[i].ErrorCode = wanted[i], coordinator.Code(err).Code
		}
	}, func() { done(r) })
}

// DeleteGroups deletes empty groups and their offsets. A share group that has state fails and returns work. Ask again when that is
// finished.
func (s *Service) DeleteGroups(c Caller, req *kmsg.DeleteGroupsRequest, done func(*kmsg.DeleteGroupsResponse, []Work)) {
	var work []Work
	r := kmsg.NewPtrDeleteGroupsResponse()
	wanted := withoutDuplicates(req.Groups)
	r.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(wanted))
	parts := s.divide(len(wanted), func(i int) string { return wanted[i] })
	s.spread(parts, func(p part) Event {
		q := kmsg.NewPtrDeleteGroupsRequest()
		for _, i := range p.at {
			q.Groups = append(q.Groups, wanted[i])
		}
		return Event{Caller: c, Request: q}
	}, func(p part, reply kmsg.Response, err error) {
		deleted, _ := reply.(deletion)
		work = append(work, deleted.work...)
		for k, i := range p.at {
			if err == nil {
				r.Groups[i] = deleted.Groups[k]
				continue
			}
			r.Groups[i] = kmsg.NewDeleteGroupsResponseGroup()
			r.Groups[i].Group, r.Groups[i].ErrorCode = wanted[i], coordinator.Code(err).Code
		}
	}, func() { done(r, work) })
}

// ListGroups lists the groups of the partitions that this broker leads. If one partition is still loading, the whole
// request fails, so that nobody gets an incomplete list. Partitions that this broker has just lost are left out.
func (s *Service) ListGroups(c Caller, req *kmsg.ListGroupsRequest, done func(*kmsg.ListGroupsResponse)) {
	r := kmsg.NewPtrListGroupsResponse()
	var parts []part
	for _, p := range s.runtime.Partitions() {
		parts = append(parts, part{partition: p})
	}
	s.spread(parts, func(part) Event { return Event{Caller: c, Request: req} }, func(_ part, reply kmsg.Response, err error) {
		if err == nil {
			r.Groups = append(r.Groups, reply.(*kmsg.ListGroupsResponse).Groups...)
		} else if e := coordinator.Code(err); e != kerr.NotCoordinator {
			r.ErrorCode = e.Code
		}
	}, func() {
		if r.ErrorCode != 0 {
			r.Groups = nil
		}
		done(r)
	})
}
