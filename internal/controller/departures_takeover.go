package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// Before a partition leader commits records that a replica outside the ISR lacks, it asks the
// controller to mark that replica as behind (metadata.Departure). A controller of Apache Kafka or
// of an older release sees only an unchanged ISR in the request. It accepts the request, and marks
// nothing. If the previous controller may have run such software, a new controller begins by
// marking every replica that may have missed commits.
//
// The features in a node's registration show which software the node ran. An upgrade of the
// previous controller's node cannot have hidden this evidence yet, because only an active
// controller can replace a registration.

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

// allKeepDepartures reports whether every node that could have been the previous controller
// supports metadata.Departure. That entry tracks whether a replica outside the ISR has missed
// commits. Brokers are checked as well as controllers, because with ZooKeeper any broker can be the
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
