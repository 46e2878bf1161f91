package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// Controllers of Apache Kafka and of older releases record no departures. If a leader asks such a
// controller for permission to commit without a replica, the request looks like an unchanged ISR,
// and succeeds without a record. The replica is then behind without being marked. So if the
// previous controller may have been of that kind, the new controller sets the missing marks before
// it decides anything else.
//
// The features in the registrations show whether that is possible. Only an active controller can
// replace a registration, so the previous controller's registration is still there, even if its
// node has been upgraded since.

// markMissedDepartures returns the records that set Departure.Behind on replicas outside the ISR
// that may have missed commits. A previous controller that ran Apache Kafka or an older release did
// not set this flag.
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
				continue // below the minimum ISR, the leader commits nothing
			}
			c := m.changeOf(e, at)
			c.news.edit = func(d *metadata.Departure) { d.Behind = true }
			records = c.appendTo(records)
		}
	}
	return records
}

// allKeepDepartures reports whether every node that can have been the controller tracks replicas
// outside the ISR (metadata.Departure). It includes the brokers, because with ZooKeeper any broker
// can be the controller.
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
	// Apache Kafka's controllers register only since the release that added directory ids. With an
	// older metadata.version, there may be unregistered controllers.
	return image.HasDirectories()
}
