package metadata

// A Departure describes a replica that is outside the ISR, or whose partition has no leader. The
// controller uses departures to decide which replicas an election must wait for
// (docs/decisions/0026). The type is generated; its fields are:
//
//   - Behind is set if a leader may have committed records without this replica. No leader does so
//     before Behind is set.
//   - Incarnation identifies the broker process whose log has lost nothing since the replica left
//     the ISR. It is zero if the log may have lost records, or if the ISR or the ELR already shows
//     that the log is complete. If Behind is set, it is zero, or marks a log that has gone missing
//     in the trash.
//   - Unregistered is set if the operator has unregistered the broker. It applies only while the
//     broker has no registration.
//   - EndOffset is above all records that were committed before the replica fell behind, or -1 if
//     that offset is unknown.
//   - LastEpoch is the leader epoch of the record before EndOffset, or -1 if there is no such
//     record or its epoch is unknown.
//   - LeaderEpoch is the leader epoch in which EndOffset was recorded.
//
// Each record of a partition carries the complete list of departures. So a record from Apache
// Kafka, whose controllers do not maintain the list, clears it instead of leaving it stale.

// HasEnd reports whether EndOffset is known.
func (d Departure) HasEnd() bool { return d.EndOffset >= 0 }

// Departure returns the entry that describes a broker's replica outside the ISR. If there is none,
// the result has an unknown EndOffset, and Behind is false.
func (p *Partition) Departure(broker int32) (d Departure, found bool) {
	for _, d := range p.Departures {
		if d.BrokerID == broker {
			return d, true
		}
	}
	return Departure{BrokerID: broker, EndOffset: -1, LastEpoch: -1}, false
}
