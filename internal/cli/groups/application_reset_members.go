package groups

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// applicationMembers are the members of the group of a Kafka Streams application.
type applicationMembers struct {
	group          string
	isStreamsGroup bool // the application has group.protocol=streams (KIP-1071)
	list           []groupMember
}

// applicationMembers returns the members of an application's group, which may be a consumer group
// or a streams group. A nonexistent group has no members.
func (c *groupsClient) applicationMembers(ctx context.Context, group string) (applicationMembers, error) {
	members := applicationMembers{group: group}
	described, err := c.describeGroups(ctx, []string{group})
	if err == nil {
		members.list = described[0].Members
	}
	if !errors.Is(err, kerr.GroupIDNotFound) {
		return members, err
	}
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, c.kafka)
	if err != nil || !request.Supports(versions, kmsg.StreamsGroupDescribe, 0) {
		return members, err
	}
	streams, err := c.describeStreamsGroup(ctx, group, false)
	if errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnsupportedVersion) {
		return members, nil
	}
	members.isStreamsGroup = true
	for _, m := range streams.Members {
		members.list = append(members.list, groupMember{MemberID: m.MemberID, ClientID: m.ClientID, Host: m.Host})
	}
	return members, err
}

func (a applicationMembers) activeError() error {
	var members []string
	for _, m := range a.list {
		members = append(members, fmt.Sprintf("(memberId=%s, clientId=%s, host=%s)", m.MemberID, m.ClientID, m.Host))
	}
	return fmt.Errorf("java.lang.IllegalStateException: Consumer group '%s' is still active and has following members: [%s]. "+
		"Make sure to stop all running application instances before running the reset tool. "+
		"You can use option '--force' to remove active members from the group.", a.group, strings.Join(members, ", "))
}

// remove removes all members from the group, for --force. It ignores members that have already
// left.
func (a applicationMembers) remove(ctx context.Context, c *groupsClient) error {
	if len(a.list) == 0 {
		return nil
	}
	fmt.Fprintln(c.io.Out, "Force deleting all active members in the group: "+a.group)
	if c.io.DryRun {
		return nil
	}
	leave := c.leaveGroup
	if a.isStreamsGroup {
		leave = c.leaveStreamsGroup
	}
	for _, m := range a.list {
		if err := leave(ctx, a.group, m); err != nil && !errors.Is(err, kerr.UnknownMemberID) {
			return fmt.Errorf("the member %s could not be removed: %s", m.MemberID, tool.JavaError(err, nil))
		}
	}
	return nil
}

func (c *groupsClient) leaveGroup(ctx context.Context, group string, m groupMember) error {
	leaving := kmsg.LeaveGroupRequestMember{MemberID: m.MemberID, Reason: new("the application is reset")}
	if m.InstanceID != "" {
		leaving.InstanceID = &m.InstanceID
	}
	req := &kmsg.LeaveGroupRequest{Group: group, MemberID: m.MemberID, Members: []kmsg.LeaveGroupRequestMember{leaving}}
	_, _, err := askCoordinator(ctx, c, group, req, func(r *kmsg.LeaveGroupResponse) error {
		if r.ErrorCode == 0 && len(r.Members) > 0 {
			return refusal(r.Members[0].ErrorCode, nil)
		}
		return refusal(r.ErrorCode, nil)
	})
	return err
}

func (c *groupsClient) leaveStreamsGroup(ctx context.Context, group string, m groupMember) error {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group = group
	req.MemberID = m.MemberID
	req.MemberEpoch = -1
	_, _, err := askCoordinator(ctx, c, group, req, func(r *kmsg.StreamsGroupHeartbeatResponse) error {
		return refusal(r.ErrorCode, r.ErrorMessage)
	})
	return err
}
