package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// Before a partition leader commits records that a replica outside the ISR lacks, it asks the
// controller to mark that replica as behind (metadata.Departure). A controller of Apache Kafka
// accepts the request, but marks nothing. Neither are there marks in the metadata that a release
// before 0.4.0 has stored. If the previous controller might have been one of those, a new
// controller begins by marking every replica that might have missed commits.
//
// The new controller reads from the nodes' registrations which software they ran. This works even
// if the previous controller has just been upgraded. Its old registration is still there, because
// no controller has been active to replace it.

// markMissedDepartures returns records that set Departure.Behind on every replica outside the ISR
// that might have missed commits. It does so only if the previous controller may have run Apache
// Kafka or a release before 0.4.0, which never set that flag.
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

// allKeepDepartures reports whether the previous controller is sure to have recorded which replicas
// outside the ISR have missed commits (metadata.Departure). That is so if every node supports this
// feature. Brokers count as well, because with ZooKeeper any broker can be the controller.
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
	// Apache Kafka's controllers register only if metadata.version is new enough to support
	// directory ids. With an older version, the first loop may have missed such a controller, so
	// the result is false.
	return image.HasDirectories()
}
