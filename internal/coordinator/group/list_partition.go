package group

import "github.com/twmb/franz-go/pkg/kmsg"

// ListPartition lists the groups of one partition. Unlike ListGroups it fails if this broker does
// not coordinate that partition, so an empty list means that there are no groups.
func (s *Service) ListPartition(partition int32, done func([]kmsg.ListGroupsResponseGroup, error)) {
	s.runtime.Submit(partition, Event{Request: kmsg.NewPtrListGroupsRequest()}, func(reply kmsg.Response, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		done(reply.(*kmsg.ListGroupsResponse).Groups, nil)
	})
}
