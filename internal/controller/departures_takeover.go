package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A controller that keeps no departures answers a leader's unchanged ISR without a record. The leader then commits without a replica
// that is not marked as behind. So a controller that may follow such a one sets those marks before it decides anything else.
//
// The registrations show that. Only an active controller can replace one, so that of the previous controller is still there, also if
// its node has been upgraded since.

// markMissedDepartures returns the records with which a controller begins.
func (m *machine) markMissedDepartures(e env) (records []metadata.Record) {
	if allKeepDepartures(m.hard.image) {
		return nil
	}
	isUnmarked := func(d metadata.Departure) bool { return !d.Behind }
	for topic := range m.hard.image.Topics() {
		for id, p := range topic.Partitions {
			if p.Leader == metadata.NoLeader || !slices.ContainsFunc(p.Departures, isUnmarked) {
				continue
			}
			at, _ := m.at(e, topic, int32(id))
			if len(p.ISR) < min(at.minISR, len(p.Replicas)) {
				continue // the leader has committed nothing
			}
			c := m.changeOf(e, at)
			c.news.edit = func(d *metadata.Departure) { d.Behind = true }
			records = c.appendTo(records)
		}
	}
	return records
}

// allKeepDepartures also looks at the brokers, because on ZooKeeper those are the controllers.
func allKeepDepartures(image *metadata.Image) bool {
	for c := range image.Controllers() {
		if c.Features[logreport.Feature].Max < logreport.ProgressLevel {
			return false
		}
	}
	for b := range image.Brokers() {
		if b.Features[logreport.Feature].Max < logreport.ProgressLevel {
			return false
		}
	}
	return image.HasDirectories() // controllers of Apache Kafka register only from the same release on
}
