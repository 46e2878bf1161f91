package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scatter splits a request about several groups into one request per partition of
// __consumer_offsets, and combines the replies. The type In is a group's entry in the request, and
// Out is its entry in the response.
type scatter[In, Out any] struct {
	// id returns the group id of an entry.
	id func(In) string
	// request builds the request for the groups of one partition.
	request func([]In) kmsg.Request
	// results returns the entries of one partition's reply. It is never called concurrently.
	results func(kmsg.Response) []Out
	// failed builds the entry of a group whose partition returned an error.
	failed func(group string, code int16) Out
}

// run submits the requests, and calls done with one result for each group, in the order of groups.
func (x scatter[In, Out]) run(s *Service, c Caller, groups []In, done func([]Out)) {
	indexes := map[int32][]int{}
	for i, g := range groups {
		p := s.PartitionFor(x.id(g))
		indexes[p] = append(indexes[p], i)
	}
	event := func(p int32) Event {
		return Event{Caller: c, Request: x.request(convert(indexes[p], func(i int) In { return groups[i] }))}
	}
	all := make([]Out, len(groups))
	collect := func(p int32, reply kmsg.Response, err error) {
		if err != nil {
			for _, i := range indexes[p] {
				all[i] = x.failed(x.id(groups[i]), coordinator.Code(err).Code)
			}
			return
		}
		for k, result := range x.results(reply) {
			all[indexes[p][k]] = result
		}
	}
	s.runtime.SubmitAll(slices.Sorted(maps.Keys(indexes)), event, collect, func() { done(all) })
}

// OffsetFetch returns the committed offsets of the groups in req.Groups. The caller must convert
// requests before version 8 to that form. Each topic must have its name set, and also its id if the
// client sent ids. If a group's Topics is nil, all its offsets are returned.
func (s *Service) OffsetFetch(c Caller, req *kmsg.OffsetFetchRequest, done func(*kmsg.OffsetFetchResponse)) {
	type result = kmsg.OffsetFetchResponseGroup
	fetch := scatter[kmsg.OffsetFetchRequestGroup, result]{
		id: func(g kmsg.OffsetFetchRequestGroup) string { return g.Group },
		request: func(groups []kmsg.OffsetFetchRequestGroup) kmsg.Request {
			return &kmsg.OffsetFetchRequest{Groups: groups, RequireStable: req.RequireStable}
		},
		results: func(reply kmsg.Response) []result { return reply.(*kmsg.OffsetFetchResponse).Groups },
		failed:  func(id string, code int16) result { return result{Group: id, ErrorCode: code} },
	}
	fetch.run(s, c, req.Groups, func(all []result) { done(&kmsg.OffsetFetchResponse{Groups: all}) })
}

// withoutDuplicates returns the distinct group ids in their original order. Repeating the id of a
// large group could otherwise make the response a million times as large as the request.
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

// DescribeGroups handles a DescribeGroups request. A group that the request repeats is described
// only once.
func (s *Service) DescribeGroups(c Caller, req *kmsg.DescribeGroupsRequest, done func(*kmsg.DescribeGroupsResponse)) {
	type result = kmsg.DescribeGroupsResponseGroup
	describe := scatter[string, result]{
		id:      func(id string) string { return id },
		request: func(ids []string) kmsg.Request { return &kmsg.DescribeGroupsRequest{Groups: ids} },
		results: func(reply kmsg.Response) []result { return reply.(*kmsg.DescribeGroupsResponse).Groups },
		failed: func(id string, code int16) result {
			r := kmsg.NewDescribeGroupsResponseGroup()
			r.Group, r.ErrorCode = id, code
			return r
		},
	}
	describe.run(s, c, withoutDuplicates(req.Groups), func(all []result) {
		done(&kmsg.DescribeGroupsResponse{Groups: all})
	})
}

// DeleteGroups deletes empty groups and their offsets. A share group gets an error if the share
// coordinators still have state for it. The done callback then also receives a [Work] that
// describes the requests to delete that state. The caller must carry out that Work, and then call
// DeleteGroups again.
func (s *Service) DeleteGroups(c Caller, req *kmsg.DeleteGroupsRequest, done func(*kmsg.DeleteGroupsResponse, []Work)) {
	type result = kmsg.DeleteGroupsResponseGroup
	var work []Work
	remove := scatter[string, result]{
		id:      func(id string) string { return id },
		request: func(ids []string) kmsg.Request { return &kmsg.DeleteGroupsRequest{Groups: ids} },
		results: func(reply kmsg.Response) []result {
			work = append(work, reply.(deletion).work...)
			return reply.(deletion).Groups
		},
		failed: func(id string, code int16) result { return result{Group: id, ErrorCode: code} },
	}
	remove.run(s, c, withoutDuplicates(req.Groups), func(all []result) {
		done(&kmsg.DeleteGroupsResponse{Groups: all}, work)
	})
}

// ListGroups lists the groups of the partitions that this broker leads. If one partition is still
// loading, the whole request fails, so that nobody gets an incomplete list. Partitions that this
// broker has just lost are left out.
func (s *Service) ListGroups(c Caller, req *kmsg.ListGroupsRequest, done func(*kmsg.ListGroupsResponse)) {
	r := kmsg.NewPtrListGroupsResponse()
	var listed []int32
	event := func(int32) Event { return Event{Caller: c, Request: req} }
	s.runtime.SubmitAll(s.runtime.Partitions(), event, func(partition int32, reply kmsg.Response, err error) {
		if err == nil {
			listed = append(listed, partition)
			r.Groups = append(r.Groups, reply.(*kmsg.ListGroupsResponse).Groups...)
		} else if e := coordinator.Code(err); e != kerr.NotCoordinator {
			r.ErrorCode = e.Code
		}
	}, func() {
		if r.ErrorCode != 0 {
			r.Groups, listed = nil, nil
		}
		wire.SetListedPartitions(req, r, s.partitions.Load(), listed)
		done(r)
	})
}
