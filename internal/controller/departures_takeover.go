package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// Before a leader commits records without a replica, it asks the controller, which marks the
// replica as behind (metadata.Departure). Controllers of Apache Kafka and of older releases do not
// do that. To them the request looks like an unchanged ISR, so they accept it and write nothing. If
// the previous controller may have been of that kind, the new controller therefore marks such
// replicas before it decides anything else.
//
// The features in the nodes' registrations show whether it may have been. Only an active controller
// can replace a registration. So the previous controller's old registration is still there, even if
// its node has been upgraded since.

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

// allKeepDepartures reports whether the previous controller is certain to have tracked which
// replicas outside the ISR have missed commits (metadata.Departure). That is so if every node
// supports the tracking. Brokers count too, because with ZooKeeper any broker can be the
// controller.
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
