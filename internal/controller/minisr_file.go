package controller

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// maxMinISRPins is the largest number of topics that get their own value in one decision.
const maxMinISRPins = 1000

// followFileMinISR stores a changed min.insync.replicas of the controller's file for the cluster,
// if [config.MinISRFollowsFileKey] asks for that. A value that an operator has stored stays.
//
// During a rolling restart the files differ, and the value may change with each active controller.
// Each change is as safe as one by kafka-configs, and the last controller has the new file.
func (m *machine) followFileMinISR(e env) decision {
	if !e.config.Bool(config.MinISRFollowsFileKey) {
		return decision{}
	}
	defaults := m.hard.image.Config(metadata.BrokerConfig, "")
	stored, _ := strconv.Atoi(strings.TrimSpace(defaults[keyMinISR]))
	lastSeen, _ := strconv.Atoi(defaults[config.MinISROfFileKey])
	// Without eligible leader replicas the cluster stores no value by itself, so the files count
	// unless an operator has overruled them. Such a cluster may also return to Kafka 3.9, whose
	// kafka-configs refuses to alter the defaults while they have a setting that the broker lacks.
	if lastSeen == 0 && !m.hard.image.HasELR() {
		return decision{}
	}
	wanted := e.config.MinISROfFile()
	if wanted == lastSeen {
		return decision{}
	}
	records := []metadata.Record{numberRecord(metadata.BrokerConfig, "", config.MinISROfFileKey, wanted)}
	// Before the first copy of the file's value, nothing tells who has stored the cluster's value.
	// A lower one is then taken for that of an earlier file. A higher one stays, because a guess
	// must not weaken acks=all.
	isFromFile := stored == lastSeen || lastSeen == 0 && stored < wanted
	if stored == 0 || stored == wanted || !isFromFile {
		return decision{records: records}
	}
	if wanted > stored {
		if d, ready := m.prepareHigherMinISR(e, stored, wanted); !ready {
			return d
		}
	}
	records = append(records, numberRecord(metadata.BrokerConfig, "", keyMinISR, wanted))
	return decision{records: append(records, m.clearELR(records)...), warnings: []warning{{
		"the min.insync.replicas of the controller's file replaces the stored default; to keep another value, set it with kafka-configs",
		[]any{"old", stored, "new", wanted},
	}}}
}

// keepMinISROfFile adds the stored copy of the file's value to the settings of an AlterConfigs
// request that omits it. Without the copy, [machine.followFileMinISR] would take a lower
// min.insync.replicas in that request for the value of an earlier file, and replace it at once.
func (m *machine) keepMinISROfFile(e env, resource metadata.ConfigResource, next map[string]string) {
	lastSeen, isStored := m.hard.image.Config(resource.Kind, resource.Name)[config.MinISROfFileKey]
	if _, isNamed := next[config.MinISROfFileKey]; isStored && !isNamed && e.config.Bool(config.MinISRFollowsFileKey) {
		next[config.MinISROfFileKey] = lastSeen
	}
}

// prepareHigherMinISR reports whether the default can be raised without failing any producer. If
// not, the caller must commit the decision, and ask again later.
//
// Topics from the time of a smaller cluster first get the old value as their own. With the new one
// they would refuse acks=all whenever a broker restarts, and while they are given more replicas.
func (m *machine) prepareHigherMinISR(e env, old, wanted int) (d decision, ready bool) {
	usualReplicas := e.config.Int("default.replication.factor")
	isSmall := func(p *metadata.Partition) bool {
		replicas := len(p.Replicas) - len(p.Adding)
		return replicas <= wanted && replicas < usualReplicas
	}
	wouldRefuse := func(p *metadata.Partition) bool {
		return len(p.ISR) >= min(old, len(p.Replicas)) && len(p.ISR) < min(wanted, len(p.Replicas))
	}
	var small []string
	for topic := range m.hard.image.Topics() {
		switch _, hasOwn := m.hard.image.Config(metadata.TopicConfig, topic.Name)[keyMinISR]; {
		case hasOwn:
		case slices.ContainsFunc(topic.Partitions, isSmall):
			small = append(small, topic.Name)
		case slices.ContainsFunc(topic.Partitions, wouldRefuse):
			return d, false
		}
	}
	if len(small) == 0 {
		return d, true
	}
	slices.Sort(small)
	for _, name := range small[:min(len(small), maxMinISRPins)] {
		// The topic's effective value does not change, so its ELR stays valid.
		d.records = append(d.records, numberRecord(metadata.TopicConfig, name, keyMinISR, old))
	}
	d.warnings = []warning{{
		"topics with few replicas keep the old min.insync.replicas as their own setting; give them more replicas, and then delete it",
		[]any{"value", old, "topics", len(d.records), "first", small[0]},
	}}
	return d, false
}

func numberRecord(kind metadata.ConfigKind, resource, name string, value int) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: int8(kind), ResourceName: resource, Name: name, Value: new(strconv.Itoa(value))}
}
