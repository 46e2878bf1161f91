package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

func (m *Machine) streamsHeartbeat(
	c Caller, req *kmsg.StreamsGroupHeartbeatRequest, r *kmsg.StreamsGroupHeartbeatResponse, work *Work,
) *failure {
	if f := checkStreamsLimits(req); f != nil {
		return f
	}
	b := parseStreamsHeartbeat(c, req)
	if f := cmp.Or(b.check(), checkStreams(req)); f != nil {
		return f
	}
	g, f := m.groupFor(b)
	if f != nil {
		return f
	}
	if b.epoch < 0 {
		if f := m.leaveEpochGroup(g, b); f != nil {
			return f
		}
		r.MemberID = b.member
		r.MemberEpoch = b.epoch
		g.askShutdown(req)
		return nil
	}
	newTopology, topologyFailure := m.acceptTopology(g, req.Topology)
	report, reportFailure := readProgress(c, req)
	if f := cmp.Or(topologyFailure, m.checkTasks(g, b), reportFailure); f != nil {
		return f
	}
	first := len(g.members) == 0
	var endpointBefore *records.Endpoint
	if mb := g.members[b.member]; mb != nil {
		endpointBefore = mb.endpoint
	}
	mb, changed, f := m.admit(g, b)
	if f != nil {
		return f
	}
	if newTopology != nil {
		m.write(newTopology)
	}
	if first {
		g.soft.delayUntilMs = m.now + m.cluster.settings(g.id).InitialDelayMs
	}
	g.askShutdown(req)
	joins := b.epoch == joinEpoch
	m.noteProgress(mb, report, joins)
	moved := m.advance(g, mb, b, changed || m.hasWarmedUp(g, mb)) || joins
	if moved {
		m.watchWarmups(mb)
	}
	g.noteEndpoint(mb, endpointBefore, moved)
	*work = Work{Group: g.id, Create: m.missingTopics(g), Measure: m.measureIfNeeded(g, mb)}

	m.answerStreams(g, mb, c, req, r)
	// Send the assignment if it has changed. Also send it if the member reports different tasks,
	// because the member may have missed a response.
	if moved || b.owned != nil && !slices.Equal(b.owned, mb.assigned) {
		a := streamsAssignment(mb.assigned)
		r.ActiveTasks = a.ActiveTasks
		r.StandbyTasks = a.StandbyTasks
		r.WarmupTasks = a.WarmupTasks
	}
	return nil
}

// answerStreams fills in the heartbeat response, except for the assigned tasks.
func (m *Machine) answerStreams(
	g *epochGroup, mb *epochMember, c Caller, req *kmsg.StreamsGroupHeartbeatRequest, r *kmsg.StreamsGroupHeartbeatResponse,
) {
	r.MemberID = mb.id
	r.MemberEpoch = mb.epoch
	r.HeartbeatIntervalMillis = m.nextHeartbeat(g, mb)
	r.TaskOffsetIntervalMillis = m.offsetIntervalMs(g, mb)
	r.AcceptableRecoveryLag = m.cluster.settings(g.id).RecoveryLag
	r.Status = append(r.Status, m.statuses(g, mb, c)...)
	r.TopologyDescriptionRequired = c.Version >= 1 && m.wantsDescription(g, mb)
	r.EndpointInformationEpoch = g.soft.endpointsEpoch
	if req.EndpointInformationEpoch != g.soft.endpointsEpoch || !mb.progress.knowsEndpoints {
		r.PartitionsByUserEndpoint = m.endpoints(g)
		mb.progress.knowsEndpoints = true
	}
}

func parseStreamsHeartbeat(c Caller, req *kmsg.StreamsGroupHeartbeatRequest) *memberHeartbeat {
	b := &memberHeartbeat{
		kind:     Streams,
		caller:   c,
		group:    req.Group,
		member:   req.MemberID,
		epoch:    req.MemberEpoch,
		instance: req.InstanceID,
		rack:     req.RackID,
	}
	if req.ActiveTasks != nil {
		b.owned = assign.Tasks{}
		for role, list := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
			for _, t := range list {
				b.owned = b.owned.Add(t.SubtopologyID, assign.Role(role), t.Partitions)
			}
		}
		b.owned = b.owned.Sorted()
	}
	b.update = func(p *profile) {
		p.process = cmp.Or(orEmpty(req.ProcessID), p.process)
		if req.RebalanceTimeoutMillis != -1 {
			p.rebalanceTimeoutMs = req.RebalanceTimeoutMillis
		}
		if req.Topology != nil {
			p.topologyEpoch, p.endpoint = req.Topology.Epoch, nil
		}
		if e := req.UserEndpoint; e != nil {
			p.endpoint = &records.Endpoint{Host: e.Host, Port: e.Port}
		}
		if req.ClientTags != nil {
			p.tags = sortedPairs(convert(req.ClientTags, func(t kmsg.StreamsGroupHeartbeatRequestClientTag) records.KeyValue {
				return records.KeyValue{Key: t.Key, Value: t.Value}
			}))
		}
	}
	return b
}

func checkStreams(req *kmsg.StreamsGroupHeartbeatRequest) *failure {
	notEmpty := func(ts []kmsg.TaskIDs) bool { return ts == nil || len(ts) > 0 }
	switch joins := req.MemberEpoch == joinEpoch; {
	case joins && req.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case joins && notEmpty(req.ActiveTasks):
		return invalid("ActiveTasks must be empty when (re-)joining.")
	case joins && notEmpty(req.StandbyTasks):
		return invalid("StandbyTasks must be empty when (re-)joining.")
	case joins && notEmpty(req.WarmupTasks):
		return invalid("WarmupTasks must be empty when (re-)joining.")
	case joins && req.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case (req.ActiveTasks == nil) != (req.StandbyTasks == nil), (req.ActiveTasks == nil) != (req.WarmupTasks == nil):
		return invalid("If one task-type is non-null, all must be non-null.")
	case !joins && req.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	return nil
}

// maxSubtopologyIDBytes limits the length of a subtopology id, which is compared and hashed once
// for each task. Kafka Streams uses small numbers as ids.
const maxSubtopologyIDBytes = 255

func checkSubtopologyID(id string) *failure {
	if len(id) > maxSubtopologyIDBytes {
		return fail(kerr.InvalidRequest, "The id of a subtopology has %d bytes. It may have at most %d.", len(id), maxSubtopologyIDBytes)
	}
	return nil
}

// checkStreamsLimits refuses a heartbeat with too many tasks, or with a subtopology id that is too
// long. It runs before the tasks are sorted or stored.
func checkStreamsLimits(req *kmsg.StreamsGroupHeartbeatRequest) *failure {
	owned := 0
	for _, list := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		for _, t := range list {
			if f := checkSubtopologyID(t.SubtopologyID); f != nil {
				return f
			}
			owned += len(t.Partitions)
		}
	}
	if most := max(owned, len(req.TaskOffsets), len(req.TaskEndOffsets)); most > topology.MaxTasks {
		return fail(kerr.InvalidRequest, "The heartbeat lists %d tasks. A topology has at most %d.", most, topology.MaxTasks)
	}
	for _, list := range [][]kmsg.TaskOffset{req.TaskOffsets, req.TaskEndOffsets} {
		for _, o := range list {
			if f := checkSubtopologyID(o.SubtopologyID); f != nil {
				return f
			}
		}
	}
	return nil
}

// askShutdown records that a member wants the Streams application to shut down. Until the group is
// empty, every heartbeat response tells its member to shut down.
func (g *epochGroup) askShutdown(req *kmsg.StreamsGroupHeartbeatRequest) {
	if req.ShutdownApplication && len(g.members) > 0 {
		g.soft.shutdownBy = cmp.Or(g.soft.shutdownBy, req.MemberID)
	}
}

// statuses returns the conditions that keep a member or its group from working, for the heartbeat
// response.
func (m *Machine) statuses(g *epochGroup, mb *epochMember, c Caller) (all []kmsg.StreamsGroupHeartbeatResponseStatus) {
	add := func(code int8, format string, args ...any) {
		all = append(all, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: code, StatusDetail: *fail(nil, format, args...).text})
	}
	if mb.topologyEpoch < g.topology.Epoch {
		add(topology.StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.",
			mb.topologyEpoch, g.topology.Epoch)
	}
	if m.now < g.soft.delayUntilMs {
		add(topology.AssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	} else if g.targetEpoch < g.epoch {
		add(topology.AssignmentDelayed, "Assignment delayed due to the configured assignment interval.")
	}
	if p := m.planOf(g).Problem; p != nil && p.Code == topology.MissingInternalTopics && g.soft.creationError != "" {
		add(p.Code, "%s; Creation failed: %s.", p.Detail, g.soft.creationError)
	} else if p != nil {
		add(p.Code, "%s", p.Detail)
	}
	if g.soft.shutdownBy != "" {
		add(topology.Shutdown, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.",
			g.soft.shutdownBy)
	}
	var missing []string
	for _, key := range m.cluster.settings(g.id).RackTags {
		if _, found := findTag(mb.tags, key); !found {
			missing = append(missing, key)
		}
	}
	if len(missing) > 0 && c.Version >= 1 {
		add(topology.MissingClientTags,
			"Missing required client tags for rack-aware standby assignment: [%s]. Configure them via 'client.tag.<tagKey>' in your Streams config.",
			strings.Join(missing, ", "))
	}
	return all
}
