package controller

import (
	"slices"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Election types of ElectLeaders (KIP-460).
const (
	electionPreferred = 0
	electionUnclean   = 1
)

// electLeaders handles ElectLeaders (KIP-183, KIP-460).
func (m *machine) electLeaders(e env, req *kmsg.ElectLeadersRequest) decision {
	kind := req.ElectionType
	if req.Version == 0 {
		kind = electionPreferred
	}
	if kind != electionPreferred && kind != electionUnclean {
		return decision{reply: failAll(req, refuse(kerr.InvalidRequest, "Unknown election type %d", kind))}
	}
	resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
	var records []metadata.Record
	awaitsReports := false
	elect := func(answer *kmsg.ElectLeadersResponseTopic, id int32) {
		record, err := m.elect(e, answer.Topic, id, kind)
		awaitsReports = awaitsReports || err == errReportsMissing
		if record != nil {
			records = append(records, record)
		}
		p := kmsg.NewElectLeadersResponseTopicPartition()
		p.Partition = id
		err.put(&p.ErrorCode, &p.ErrorMessage)
		answer.Partitions = append(answer.Partitions, p)
	}
	if req.Topics == nil {
		for topic := range m.hard.image.Topics() {
			answer := kmsg.ElectLeadersResponseTopic{Topic: topic.Name}
			for _, id := range m.electionCandidates(topic, kind) {
				elect(&answer, id)
			}
			resp.Topics = append(resp.Topics, answer)
		}
	}
	for _, t := range req.Topics {
		answer := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for _, id := range t.Partitions {
			elect(&answer, id)
		}
		resp.Topics = append(resp.Topics, answer)
	}
	if awaitsReports {
		return decision{awaitsReports: true}
	}
	return decision{records: records, splittable: true, reply: resp}
}

// electionCandidates returns the partitions of a topic that need an election, sorted.
func (m *machine) electionCandidates(topic *metadata.Topic, kind int8) []int32 {
	ids := slices.Collect(m.hard.leaderless[topic.ID].all())
	if kind == electionPreferred {
		ids = slices.AppendSeq(ids, m.hard.imbalanced[topic.ID].all())
		slices.Sort(ids)
	}
	return ids
}

func (m *machine) elect(e env, name string, id int32, kind int8) (metadata.Record, *apiError) {
	topic := m.hard.image.Topic(name)
	if topic == nil {
		return nil, refuse(kerr.UnknownTopicOrPartition, "No such topic as %s", name)
	}
	at, ok := m.at(e, topic, id)
	if !ok {
		return nil, refuse(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", name, id)
	}
	if kind == electionPreferred && at.p.HasPreferredLeader() || kind == electionUnclean && at.p.Leader != metadata.NoLeader {
		return nil, refuse(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	}
	c := m.changeOf(e, at)
	c.election = electPreferred
	if kind == electionUnclean {
		c.election = electForced
		if e.mayPostpone && c.lacksLiveReport() {
			return nil, errReportsMissing
		}
	}
	if r := c.record(); r != nil && r.Leader >= 0 {
		return r, nil
	}
	if id := c.replicas[0]; kind == electionPreferred && c.isElectable(id) && !c.isElectableAndOpen(id) {
		return nil, refuse(kerr.PreferredLeaderNotAvailable,
			"The preferred leader was not available. A listener of broker %d refuses new connections; its log has the cause.", id)
	}
	if kind == electionPreferred {
		return nil, refuse(kerr.PreferredLeaderNotAvailable, "The preferred leader was not available.")
	}
	return nil, refuse(kerr.EligibleLeadersNotAvailable, "Eligible topic partition leaders are not available.")
}
