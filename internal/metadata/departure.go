package metadata

// A Departure describes a replica that is outside the ISR, or whose partition has no leader. With it the controller knows which
// replicas an election must wait for (docs/decisions/0026).
//
//	Behind        A leader may have committed records without this replica. Until this is set, no leader commits any.
//	Incarnation   The process of its broker whose log has lost nothing since it left; zero if the log may have lost records,
//	              or if the ISR or the ELR says that it is complete.
//	Unregistered  The operator has unregistered its broker. That counts only while the broker has no registration.
//	EndOffset     All records that were committed before it fell behind are below this offset; -1 if that is not known.
//	LastEpoch     The leader epoch of the record before EndOffset; -1 if there is none, or it is not known.
//	LeaderEpoch   The leader epoch in which EndOffset was noted.
//
// Each record of a partition has the whole list. So a record of Apache Kafka or of an older release, whose controllers do not keep the
// list true, removes it.

// HasEnd reports whether EndOffset is known.
func (d Departure) HasEnd() bool { return d.EndOffset >= 0 }

// Departure returns what is known about a broker's replica outside the ISR. If nothing is, the result has no end and is not behind.
func (p *Partition) Departure(broker int32) (d Departure, found bool) {
	for _, d := range p.Departures {
		if d.BrokerID == broker {
			return d, true
		}
	}
	return Departure{BrokerID: broker, EndOffset: -1, LastEpoch: -1}, false
}
