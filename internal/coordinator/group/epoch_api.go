package group

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// decideEpoch handles the requests that are specific to consumer, share and streams groups.
func (m *Machine) decideEpoch(t coordinator.Token, c Caller, request kmsg.Request) {
	if req, ok := request.(*kmsg.ConsumerGroupHeartbeatRequest); ok {
		h := heldHeartbeat{token: t, caller: c, request: req}
		if !m.holdHeartbeat(h) {
			m.answerConsumer(h, nil)
		}
		return
	}
	reply := withWork{Response: Response(request, nil)}
	switch req := request.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		r := reply.Response.(*kmsg.ShareGroupHeartbeatResponse)
		r.ErrorCode, r.ErrorMessage = m.shareHeartbeat(c, req, r, &reply.work).fields()
	case *kmsg.StreamsGroupHeartbeatRequest:
		r := reply.Response.(*kmsg.StreamsGroupHeartbeatResponse)
		r.ErrorCode, r.ErrorMessage = m.streamsHeartbeat(c, req, r, &reply.work).fields()
	case *kmsg.AlterShareGroupOffsetsRequest:
		r := reply.Response.(*kmsg.AlterShareGroupOffsetsResponse)
		r.ErrorCode, r.ErrorMessage = m.alterShareOffsets(req, r, &reply.work).fields()
	case *kmsg.DeleteShareGroupOffsetsRequest:
		r := reply.Response.(*kmsg.DeleteShareGroupOffsetsResponse)
		r.ErrorCode, r.ErrorMessage = m.deleteShareOffsets(req, r, &reply.work).fields()
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		r := reply.Response.(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse)
		r.ErrorCode, r.ErrorMessage = m.storeDescription(req).fields()
	default:
		m.out.ReplyNow(t, m.describeEpoch(request))
		return
	}
	m.out.Reply(t, reply)
}

func (m *Machine) describeEpoch(request kmsg.Request) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.ConsumerGroupDescribeRequest:
		return &kmsg.ConsumerGroupDescribeResponse{Groups: convert(req.Groups, m.describeConsumer)}
	case *kmsg.ShareGroupDescribeRequest:
		return &kmsg.ShareGroupDescribeResponse{Groups: convert(req.GroupIDs, m.describeShare)}
	case *kmsg.DescribeShareGroupOffsetsRequest:
		return &kmsg.DescribeShareGroupOffsetsResponse{Groups: convert(req.Groups, m.sharedPartitions)}
	case *kmsg.StreamsGroupDescribeRequest:
		return &kmsg.StreamsGroupDescribeResponse{Groups: convert(req.Groups, func(id string) kmsg.StreamsGroupDescribeResponseGroup {
			return m.describeStreams(id, req.IncludeTopologyDescription)
		})}
	}
	panic("group: unexpected request")
}

// Response returns an empty response for req, which must be a request that [Service.Ask] accepts.
// If err is not nil, the response carries its error code.
func Response(req kmsg.Request, err *kerr.Error) kmsg.Response {
	resp := req.ResponseKind()
	if r, ok := resp.(*kmsg.StreamsGroupHeartbeatResponse); ok {
		r.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // null would mean that the status is unchanged
	}
	if err != nil {
		reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").SetInt(int64(err.Code))
	}
	return resp
}

// Enabled reports whether groups of a kind can be used.
func (s *Service) Enabled(kind Kind) bool {
	c := s.config().Cluster
	return c != nil && c.Enabled[kind]
}

// Ask handles a request that changes one consumer, share or streams group: a heartbeat, a topology
// description, or a change of a share group's offsets. No string in req may be longer than
// [records.MaxKeyString].
func (s *Service) Ask(c Caller, kind Kind, group string, req kmsg.Request, done func(kmsg.Response, Work)) {
	if !s.Enabled(kind) {
		done(Response(req, kerr.UnsupportedVersion), Work{})
		return
	}
	s.runtime.Submit(s.PartitionFor(group), Event{Caller: c, Request: req, Group: group}, func(r kmsg.Response, err error) {
		if err != nil {
			done(Response(req, coordinator.Code(err)), Work{})
			return
		}
		reply := r.(withWork)
		done(reply.Response, reply.work)
	})
}

// Finished tells a group that the broker has sent the requests in a [Work] to other nodes on its
// behalf. w must list only the requests that have succeeded.
func (s *Service) Finished(w Work, done func(*kerr.Error)) {
	s.runtime.Submit(s.PartitionFor(w.Group), Event{Finished: &w}, func(_ kmsg.Response, err error) {
		if err != nil {
			done(coordinator.Code(err))
			return
		}
		done(nil)
	})
}

// Describe handles a request that describes one consumer, share or streams group. done receives the
// response or an error.
func (s *Service) Describe(kind Kind, group string, req kmsg.Request, done func(kmsg.Response, *kerr.Error)) {
	switch {
	case !s.Enabled(kind):
		done(nil, kerr.UnsupportedVersion)
	case group == "":
		done(nil, kerr.InvalidGroupID)
	default:
		s.runtime.Submit(s.PartitionFor(group), Event{Request: req}, func(r kmsg.Response, err error) {
			if err != nil {
				done(nil, coordinator.Code(err))
				return
			}
			done(r, nil)
		})
	}
}
