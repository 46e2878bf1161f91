package controller

import (
	"strconv"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The ELR (KIP-966) is correct only if leaders and the controller use the same min.insync.replicas.
// The controller assumes that nothing is committed while the ISR is below that size. A leader with
// a lower value would still commit records, and the replicas in the ELR would lack them. So these
// rules apply while the feature is enabled:
//   - min.insync.replicas has a cluster-wide default.
//   - Single brokers cannot override the default.
//   - A change of the value clears the ELR.

// minISRRecords returns the records that must accompany enabling the ELR feature. They set a
// cluster-wide min.insync.replicas if it is missing, and remove the values of single brokers.
func (m *machine) minISRRecords(e env) []metadata.Record {
	var records []metadata.Record
	image := m.hard.image
	if _, ok := image.Config(metadata.BrokerConfig, "")[keyMinISR]; !ok {
		value := strconv.Itoa(e.config.Int(keyMinISR))
		records = append(records, &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: keyMinISR, Value: &value})
	}
	for broker, values := range image.ConfigsOf(metadata.BrokerConfig) {
		if _, ok := values[keyMinISR]; ok && broker != "" {
			records = append(records, &metadata.ConfigRecord{
				ResourceType: int8(metadata.BrokerConfig), ResourceName: broker, Name: keyMinISR,
			})
		}
	}
	return records
}

// checkMinISR refuses a config change that could give brokers different values of
// min.insync.replicas while ELR is enabled.
func (m *machine) checkMinISR(r *metadata.ConfigRecord) *apiError {
	if r.Name != keyMinISR || metadata.ConfigKind(r.ResourceType) != metadata.BrokerConfig || !m.hard.image.HasELR() {
		return nil
	}
	switch {
	case r.ResourceName != "":
		return refuse(kerr.InvalidConfig, "Broker-level min.insync.replicas cannot be altered while ELR is enabled.")
	case r.Value == nil:
		return refuse(kerr.InvalidConfig, "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.")
	}
	return nil
}

// clearELR returns the records that clear the ELR after a change of min.insync.replicas. Leaderless
// partitions keep their ELR: they have committed nothing since it was computed, and need it for a
// clean election. (Apache Kafka clears their ELR too, and leaves them to an unclean election.)
func (m *machine) clearELR(changes []metadata.Record) []metadata.Record {
	if !m.hard.image.HasELR() {
		return nil
	}
	var records []metadata.Record
	for _, r := range changes {
		c, ok := r.(*metadata.ConfigRecord)
		if !ok || c.Name != keyMinISR {
			continue
		}
		if metadata.ConfigKind(c.ResourceType) != metadata.TopicConfig {
			records = append(records, m.clearAllELR()...)
			continue
		}
		records = append(records, &metadata.ClearElrRecord{TopicName: c.ResourceName})
		records = m.keepELR(records, m.hard.image.Topic(c.ResourceName))
	}
	return records
}

func (m *machine) clearAllELR() []metadata.Record {
	records := []metadata.Record{&metadata.ClearElrRecord{}}
	for _, topic := range m.sortedTopics(m.hard.leaderless) {
		records = m.keepELR(records, topic)
	}
	return records
}

// keepELR exempts a topic's leaderless partitions from a ClearElrRecord, by appending records that
// restore their ELR. These partitions need their ELR to elect a leader.
func (m *machine) keepELR(records []metadata.Record, topic *metadata.Topic) []metadata.Record {
	for id := range m.hard.leaderless[topic.ID].all() {
		p := topic.Partitions[id]
		if len(p.ELR)+len(p.LastKnownELR) == 0 {
			continue
		}
		r := metadata.NewPartitionChangeRecord()
		r.TopicID, r.PartitionID = topic.ID, id
		r.Departures = p.Departures
		if len(p.ELR) > 0 {
			r.EligibleLeaderReplicas = p.ELR
		}
		if len(p.LastKnownELR) > 0 {
			r.LastKnownELR = p.LastKnownELR
		}
		records = append(records, r)
	}
	return records
}
