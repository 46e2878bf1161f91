package doctor

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/config"
)

func judgeSettings(f *facts) findings {
	return slices.Concat(openListeners(f), brokerContradictions(f), tooManyReplicas(f),
		cleanupDifferences(f), brokerDifferences(f), missingAuditLogs(f), smallSocketBuffers(f), topicContradictions(f))
}

// above takes the names of two settings, and reports whether the first has the larger value. It
// returns false if either value is negative, which means unlimited.
func (s settings) above(first, second string) bool {
	a, _ := s.number(first)
	b, known := s.number(second)
	return known && b >= 0 && a > b
}

func (f *facts) brokersWith(match func(settings) bool) (names []string) {
	for _, b := range f.Brokers {
		if b.settings != nil && match(b.settings) {
			names = append(names, b.String())
		}
	}
	return names
}

func (f *facts) topicsWith(match func(settings) bool) affected {
	var names []string
	for _, t := range f.Topics {
		if t.settings != nil && match(t.settings) {
			names = append(names, t.Name)
		}
	}
	return affectedTopics(names)
}

func brokerContradictions(f *facts) (found findings) {
	const fewCopies = "records cannot get that many copies"
	for _, rule := range []struct{ low, high, cost string }{
		{"min.insync.replicas", "default.replication.factor", "new topics have too few replicas"},
		{"min.insync.replicas", "offsets.topic.replication.factor", fewCopies},
		{"transaction.state.log.min.isr", "transaction.state.log.replication.factor", fewCopies},
		{"share.coordinator.state.topic.min.isr", "share.coordinator.state.topic.replication.factor", fewCopies},
		{"message.max.bytes", "socket.request.max.bytes", "the largest records do not fit into a request"},
		{"broker.heartbeat.interval.ms", "broker.session.timeout.ms", "a broker is fenced between its heartbeats"},
		{"group.min.session.timeout.ms", "group.max.session.timeout.ms", "nobody can join a classic group"},
	} {
		found.addFor(f.brokersWith(func(s settings) bool { return s.above(rule.low, rule.high) }), StatusWarning,
			fmt.Sprintf("%s is above %s: %s.", rule.low, rule.high, rule.cost), fmt.Sprintf("Lower %s, or raise %s.", rule.low, rule.high))
	}
	return found
}

func tooManyReplicas(f *facts) (found findings) {
	check := func(setting, user string) {
		affected := f.brokersWith(func(s settings) bool {
			n, _ := s.number(setting)
			return n > int64(len(f.Brokers))
		})
		found.addFor(affected, StatusWarning,
			fmt.Sprintf("%s is above the number of brokers, %d: %s will fail.", setting, len(f.Brokers), user),
			fmt.Sprintf("Start more brokers, or lower %s.", setting))
	}
	check("default.replication.factor", "new topics")
	for _, t := range config.CoordinatorTopics {
		if f.topic(t.Name) == nil { // The setting applies only when the topic is created.
			check(t.ReplicasKey, t.Stores+"s")
		}
	}
	return found
}

// cleanupDifferences reports cleanup defaults that differ between brokers. It compares effective
// values, so log.retention.hours is ignored where log.retention.ms overrides it.
func cleanupDifferences(f *facts) (found findings) {
	values := map[string][]string{}
	affected := map[string][]string{}
	for _, b := range f.Brokers {
		if b.settings == nil {
			continue
		}
		for key, value := range differ.Normalized(config.InheritedCleanup(b.settings)) {
			values[key] = append(values[key], value)
			affected[key] = append(affected[key], fmt.Sprintf("%s (%s)", b, differ.Origin(key, b.settings)))
		}
	}
	for _, key := range differ.TopicKeys() {
		if len(slices.Compact(values[key])) > 1 {
			found.addFor(affected[key], StatusWarning,
				differ.BrokerKey(key)+" differs between brokers.", "Give it the same value on all brokers.")
		}
	}
	return found
}

// brokerDifferences reports differing settings that would make behaviour depend on which broker
// handles a request.
func brokerDifferences(f *facts) (found findings) {
	for _, name := range append([]string{
		"allow.everyone.if.no.acl.found", "authorizer.class.name", "auto.create.topics.enable", "default.replication.factor",
		"log.message.timestamp.type", "message.max.bytes", "min.insync.replicas", "num.partitions",
		"offsets.topic.num.partitions", config.TieringKey, "transaction.max.timeout.ms", "unclean.leader.election.enable",
	}, config.BrokerOnlyCleanupKeys()...) {
		values := map[string]bool{}
		var affected []string
		for _, b := range f.Brokers {
			if b.settings != nil {
				values[b.settings[name]] = true
				affected = append(affected, fmt.Sprintf("%s (%q)", b, b.settings[name]))
			}
		}
		if len(values) > 1 {
			found.addFor(affected, StatusWarning, name+" differs between brokers.", "Give it the same value on all brokers.")
		}
	}
	var noRack []string
	for _, b := range f.Brokers {
		if b.Rack == nil {
			noRack = append(noRack, b.String())
		}
	}
	if len(noRack) < len(f.Brokers) {
		found.addFor(noRack, StatusWarning, "Some brokers have no rack: replicas may not be spread over racks.",
			"Set broker.rack on all brokers, or on none.")
	}
	return found
}

// missingAuditLogs reports the brokers that lack a kind of audit log which other brokers have. The
// path of the file may differ between brokers.
func missingAuditLogs(f *facts) (found findings) {
	for _, key := range []string{"audit.log.file", "audit.log.topic"} {
		if len(f.brokersWith(func(s settings) bool { return s[key] != "" })) > 0 {
			found.addFor(f.brokersWith(func(s settings) bool { return s[key] == "" }), StatusWarning,
				"Some brokers have no "+key+": that audit log lacks what clients do there.", "Set "+key+" on all brokers, or on none.")
		}
	}
	return found
}

// socketBufferKeys are the settings whose described defaults gregor does not apply.
var socketBufferKeys = []string{"socket.send.buffer.bytes", "socket.receive.buffer.bytes"}

// smallSocketBuffers reports buffers that are set to a small size, as in Kafka's sample file.
func smallSocketBuffers(f *facts) (found findings) {
	for _, key := range socketBufferKeys {
		affected := f.brokersWith(func(s settings) bool {
			size, _ := s.number(key)
			return size > 0 && size < 1<<20
		})
		found.addFor(affected, StatusNote,
			key+" is below 1 MiB: a connection carries only one buffer in a round trip, which slows distant followers and clients.",
			"Set "+key+"=-1, so that the kernel chooses the size.")
	}
	return found
}

func topicContradictions(f *facts) (found findings) {
	found.addAbout(f.topicsWith(func(s settings) bool {
		need, _ := s.number("min.insync.replicas")
		return need > 1 && s["unclean.leader.election.enable"] == "true"
	}), StatusWarning,
		"min.insync.replicas asks for durability, but unclean.leader.election.enable allows the loss of acknowledged records.",
		"Set unclean.leader.election.enable=false with kafka-configs.sh.")
	found.addAbout(f.topicsWith(func(s settings) bool { return s.above("max.message.bytes", "segment.bytes") }),
		StatusNote, "max.message.bytes is above segment.bytes: a batch that is larger than a segment is refused.",
		"Raise segment.bytes, or lower max.message.bytes.")
	found.addAbout(f.topicsWith(func(s settings) bool {
		return strings.Contains(s["cleanup.policy"], "delete") && s.above("segment.bytes", "retention.bytes")
	}), StatusNote, "segment.bytes is above retention.bytes: only whole segments are deleted, so partitions outgrow the limit.",
		"Lower segment.bytes to a fraction of retention.bytes.")
	return found
}
