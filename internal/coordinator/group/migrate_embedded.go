package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// In the classic group protocol, subscriptions and assignments are opaque bytes inside JoinGroup
// and SyncGroup messages. This file decodes and encodes these bytes.

// newestEmbedded is the newest known version of the embedded consumer protocol. Later versions only
// append fields.
const newestEmbedded = 3

// parseSubscription decodes a classic consumer's subscription. The consumer sends one for each
// assignor that it supports. They all list the same topics, so only the first is read.
func parseSubscription(protocols []protocol) (s kmsg.ConsumerMemberMetadata, ok bool) {
	ok = len(protocols) > 0 && s.ReadFrom(protocols[0].metadata) == nil && s.Version >= 0
	return s, ok
}

func parseAssignment(b []byte) (a kmsg.ConsumerMemberAssignment, ok bool) {
	ok = len(b) == 0 || a.ReadFrom(b) == nil
	return a, ok
}

func (p *profile) setClassic(s kmsg.ConsumerMemberMetadata, protocols []protocol, sessionTimeoutMs, rebalanceTimeoutMs int32) {
	p.topics, p.regex, p.assignor, p.rebalanceTimeoutMs = sortedSet(s.Topics), "", nil, rebalanceTimeoutMs
	if orEmpty(s.Rack) != "" {
		p.rack = s.Rack
	}
	p.classic = &records.ClassicMember{
		SessionTimeoutMs: sessionTimeoutMs, Protocols: convert(protocols, func(p protocol) records.ClassicProtocol {
			return records.ClassicProtocol{Name: p.name, Metadata: p.metadata}
		}),
	}
}

func protocolsOf(c *records.ClassicMember) []protocol {
	return convert(c.Protocols, func(p records.ClassicProtocol) protocol { return protocol{p.Name, p.Metadata} })
}

// addByName appends the given partitions of the named topic to ts. It returns ts unchanged if the
// topic does not exist.
func (m *Machine) addByName(ts assign.Tasks, topic string, partitions []int32) assign.Tasks {
	if t := m.cluster.Topics.Topic(topic); t != nil {
		return ts.Add(setOf(t.ID), assign.Active, partitions)
	}
	return ts
}

// classicAssignment encodes ts as the assignment bytes of a classic consumer, in the version of the
// consumer protocol that the member uses.
func (m *Machine) classicAssignment(mb *epochMember, ts assign.Tasks) []byte {
	s, _ := parseSubscription(protocolsOf(mb.classic))
	a := kmsg.ConsumerMemberAssignment{Version: min(s.Version, newestEmbedded)}
	for _, t := range m.withTopicNames(ts) {
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return a.AppendTo(nil)
}
