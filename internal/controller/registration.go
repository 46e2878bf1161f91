package controller

import (
	"cmp"
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// registerBroker handles BrokerRegistration (KIP-631, KIP-858). The epoch of a broker is the offset
// of its registration. A newly registered broker is fenced. The same incarnation may register again
// to change its registration.
func (m *machine) registerBroker(e env, from Caller, req *kmsg.BrokerRegistrationRequest) decision {
	resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	record, err := m.registration(e, from, req)
	if err != nil {
		return decision{reply: failAll(req, err)}
	}
	records, warnings := m.pinsForRegistration(record)
	old := m.hard.image.Broker(req.BrokerID)
	// The same process is retrying or updating its registration. It has lost nothing, so it keeps
	// its epoch and its place in the ISRs.
	if old != nil && old.Incarnation == record.IncarnationID {
		if !record.Fenced {
			m.soft.renew(req.BrokerID, e.nowMs, -1)
		}
	} else {
		// The broker has restarted. If the restart took less than the session timeout, the broker
		// is still in its ISRs, even though it may have lost committed records in a power failure.
		// As a leader, it would make its followers truncate those records. So remove it from all
		// ISRs, and forget what its previous process reported about its logs.
		//
		// The ISR changes must precede the registration record, because the controller may fail
		// over when only some of the records are committed. The new controller then still has the
		// old registration, so the broker's retry takes this branch again. If the registration came
		// first, the retry would not look like a restart, and the remaining ISR changes would never
		// happen.
		m.soft.reports.forget(req.BrokerID, m.hard.replicasOn[req.BrokerID])
		records = append(records, m.withoutPrevious(e, m.startOf(old, req))...)
		delete(m.soft.sessions, req.BrokerID)
		record.BrokerEpoch = m.nextOffset() + int64(len(records))
	}
	resp.BrokerEpoch = record.BrokerEpoch
	records = append(records, record)
	return decision{
		records:    append(records, m.keepSchemasCompacted(e, schemausage.ServedTopic(req))...),
		splittable: true,
		warnings:   warnings,
		reply:      resp,
	}
}

// brokerStart describes the state of a restarted broker's logs, according to its registration.
type brokerStart struct {
	broker      int32
	incarnation metadata.UUID
	// clean is true if the previously registered process has shut down cleanly.
	clean bool
	// intact is true if the logs contain everything that the previously registered process wrote,
	// even if it was killed.
	intact  bool
	reports bool // the broker reports the state of its logs to the controller (ReportLogs)
	// hasDir reports whether the broker still has the log directory with the given id. If the id is
	// a placeholder, such as UNASSIGNED, it reports whether the broker still has all its previous
	// directories.
	hasDir func(metadata.UUID) bool
}

// startOf works out whether a restarted broker may have lost data. It compares the request with the
// broker's previous registration, which may be nil.
func (m *machine) startOf(old *metadata.Broker, req *kmsg.BrokerRegistrationRequest) brokerStart {
	s := brokerStart{broker: req.BrokerID, incarnation: req.IncarnationID}
	// The request names the broker epoch of the last clean shutdown. Trust it only if it is the
	// epoch of the latest registration. An older epoch means that another process has run since, or
	// that the disk was restored from a backup.
	s.clean = old != nil && old.Epoch == req.PreviousBrokerEpoch
	since := logreport.IntactSince(req)
	s.intact = s.clean || old != nil && since >= 0 && since <= old.Epoch
	s.reports = slices.ContainsFunc(req.Features, func(f kmsg.BrokerRegistrationRequestFeature) bool {
		return f.Name == logreport.Feature && f.MaxSupportedVersion >= 1
	})
	hasAll := old == nil || len(old.Dirs) == 0 || holdsDirs(old, req)
	s.hasDir = func(dir metadata.UUID) bool {
		if dir.IsReserved() || !m.hard.image.HasDirectories() {
			return hasAll
		}
		return slices.Contains(req.LogDirs, [16]byte(dir))
	}
	return s
}

func (m *machine) registration(e env, from Caller, req *kmsg.BrokerRegistrationRequest) (*metadata.RegisterBrokerRecord, *apiError) {
	if req.ClusterID != m.clusterID {
		return nil, refuse(kerr.InconsistentClusterID, "Expected cluster ID %s, but got cluster ID %s", m.clusterID, req.ClusterID)
	}
	old := m.hard.image.Broker(req.BrokerID)
	// Two processes with one id could each acknowledge records that the other lacks. So a new
	// process is refused while the old session is alive, unless the old process is provably dead.
	if old != nil && old.Incarnation != metadata.UUID(req.IncarnationID) &&
		m.hasSession(e, req.BrokerID) && (from.IDInUse || !holdsDirs(old, req)) {
		return nil, refuse(kerr.DuplicateBrokerRegistration,
			"Another broker is registered with that broker id. If the broker was recently restarted this should self-resolve once the heartbeat manager expires the broker's session.")
	}
	if req.IsMigratingZkBroker {
		return nil, refuse(kerr.BrokerIDNotRegistered, "Controller does not support registering ZK brokers.")
	}
	if err := m.checkRegistrationDirs(req); err != nil {
		return nil, err
	}
	features, err := m.registrationFeatures(req)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(m.checkKnowsRestores(features), m.checkKnowsMirrors(features)); err != nil {
		return nil, err
	}
	r := metadata.NewRegisterBrokerRecord()
	r.BrokerID, r.IncarnationID, r.Rack, r.Features = req.BrokerID, req.IncarnationID, req.Rack, features
	for _, l := range req.Listeners {
		r.EndPoints = append(r.EndPoints, metadata.RecordEndpoint{
			Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: l.SecurityProtocol,
		})
	}
	if m.hard.image.HasDirectories() {
		for _, dir := range req.LogDirs {
			r.LogDirs = append(r.LogDirs, dir)
		}
	}
	if old != nil && old.Incarnation == r.IncarnationID {
		r.Fenced, r.InControlledShutdown, r.BrokerEpoch = old.Fenced, old.ShuttingDown, old.Epoch
	}
	return r, nil
}

// holdsDirs reports whether a registering broker has all the log directories that its previous
// registration lists. Only one process can lock these directories, so the previous process must
// have ended. The controller can therefore accept the broker at once, whereas Apache Kafka would
// wait for the old session to expire.
//
// However, the new process might run on copies of the directories, which have the same ids. So the
// result proves nothing while the previous process is still connected (see Caller.IDInUse).
func holdsDirs(old *metadata.Broker, req *kmsg.BrokerRegistrationRequest) bool {
	return len(old.Dirs) > 0 && len(dirsAmong(old, req.LogDirs)) == len(old.Dirs)
}

// hasSession reports whether the last heartbeat of a broker is within the session timeout.
func (m *machine) hasSession(e env, id int32) bool {
	it := m.soft.sessions[id]
	return it != nil && e.nowMs-it.renewedMs < e.config.Int64("broker.session.timeout.ms")
}

func (m *machine) checkRegistrationDirs(req *kmsg.BrokerRegistrationRequest) *apiError {
	if !m.hard.image.HasDirectories() {
		return nil
	}
	if len(req.LogDirs) == 0 {
		return refuse(kerr.InvalidRegistration, "No directories specified in request")
	}
	seen := map[metadata.UUID]bool{}
	for _, raw := range req.LogDirs {
		dir := metadata.UUID(raw)
		if dir.IsReserved() {
			return refuse(kerr.InvalidRegistration, "Reserved directory ID in request")
		}
		if seen[dir] {
			return refuse(kerr.InvalidRegistration, "Duplicate directory ID in request")
		}
		seen[dir] = true
		if owner, ok := m.hard.dirOwner[dir]; ok && owner != req.BrokerID {
			return refuse(kerr.InvalidRegistration, "Broker %d is already registered with directory %s", owner, dir)
		}
	}
	return nil
}

// registrationFeatures returns the features that a registering broker supports. It fails if the
// broker does not support the finalized level of one of the cluster's features.
func (m *machine) registrationFeatures(req *kmsg.BrokerRegistrationRequest) ([]metadata.RecordFeature, *apiError) {
	supported := map[string]metadata.VersionRange{metadata.MetadataVersionFeature: {Min: 1, Max: 1}}
	var features []metadata.RecordFeature
	for _, f := range req.Features {
		supported[f.Name] = metadata.VersionRange{Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion}
		features = append(features, metadata.RecordFeature{
			Name:                f.Name,
			MinSupportedVersion: f.MinSupportedVersion,
			MaxSupportedVersion: f.MaxSupportedVersion,
		})
	}
	for name, level := range m.hard.image.Features() {
		if r := supported[name]; level < r.Min || level > r.Max {
			return nil, refuse(kerr.UnsupportedVersion,
				"Unable to register because the broker does not support finalized version %d of %s. The broker wants a version between %d and %d, inclusive.",
				level, name, r.Min, r.Max)
		}
	}
	return features, nil
}

// unregisterBroker handles UnregisterBroker (KIP-631). The broker is removed, but its replicas stay
// assigned to it. Later leader elections assume that the data of these replicas is gone.
func (m *machine) unregisterBroker(e env, req *kmsg.UnregisterBrokerRequest) decision {
	resp := req.ResponseKind().(*kmsg.UnregisterBrokerResponse)
	b := m.hard.image.Broker(req.BrokerID)
	if b == nil {
		refuse(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", req.BrokerID).put(&resp.ErrorCode,
			&resp.ErrorMessage)
		return decision{reply: resp}
	}
	delete(m.soft.sessions, b.ID)
	records := m.pinsForUnregistration(b.ID)
	for at := range m.partitions(e, m.hard.replicasOn[b.ID]) {
		c := m.withoutReplica(e, at, b.ID)
		c.editDeparture(b.ID, func(d *metadata.Departure) { d.Unregistered = true })
		records = c.appendTo(records)
	}
	records = append(records, &metadata.UnregisterBrokerRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch})
	return decision{records: records, splittable: true, reply: resp}
}

// producerIDBlock is how many producer ids a broker gets at once.
const producerIDBlock = 1000

// allocateProducerIDs handles AllocateProducerIds (KIP-730).
func (m *machine) allocateProducerIDs(e env, req *kmsg.AllocateProducerIDsRequest) decision {
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	if _, err := m.checkEpoch(req.BrokerID, req.BrokerEpoch); err != nil {
		return decision{reply: failAll(req, err)}
	}
	first := m.firstProducerID(e)
	if first > math.MaxInt64-producerIDBlock {
		resp.ErrorCode = kerr.UnknownServerError.Code // all ids are used up
		return decision{reply: resp}
	}
	resp.ProducerIDStart, resp.ProducerIDLen = first, producerIDBlock
	return decision{reply: resp, records: []metadata.Record{
		&metadata.ProducerIdsRecord{
			BrokerID: req.BrokerID, BrokerEpoch: req.BrokerEpoch, NextProducerID: first + producerIDBlock,
			HighestSchemas: metadata.SchemaIDsIn(&req.UnknownTags),
		},
	}}
}
