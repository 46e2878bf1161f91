package controller

import (
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits for the changes of one request, as in Kafka.
const (
	maxRecordsPerRequest = 10000
	maxRecordsPerBatch   = 10000
)

// env contains the machine's inputs other than the event itself: time, settings and randomness.
type env struct {
	// nowMs is the monotonic time, for sessions and timers. It is never stored or shown.
	nowMs int64
	// wallAheadMs is the difference between the wall clock and nowMs.
	wallAheadMs int64
	// config is this node's configuration, including dynamic changes.
	config *config.Values
	// kraftVersion is the level of the feature kraft.version. It is stored in the control records
	// of the metadata log, and not in the image (KIP-853).
	kraftVersion int16
	newUUID      func() metadata.UUID
	random       func(n int) int // returns a number in [0, n)
	// hasAuthorizer is true if an authorizer is configured. Otherwise ACL requests are refused.
	hasAuthorizer bool
	// hosts is the set of the request's host names that resolve to an address.
	hosts map[string]bool
	// mayPostpone is true if the request may still be delayed until brokers have reported the state
	// of their logs. See decision.awaitsReports.
	mayPostpone bool
	// mayLackRecords is true if this controller may have lost committed metadata records, and has
	// not yet heard from a voter that could still have them. The lost records may have allocated
	// producer ids, so firstProducerID skips ahead.
	mayLackRecords bool
	// epoch is this controller's leader epoch in the metadata log.
	epoch       int32
	isOnlyVoter bool // no other controller can be elected
	// isStandby reports whether the given node is another voter that is running. It may block on
	// disk I/O, so it must not be called for frequent requests.
	isStandby func(id int32) bool
}

// wallMs returns the wall-clock time, for timestamps that are stored or shown. It may jump forward
// or backward.
func (e env) wallMs() int64 { return e.nowMs + e.wallAheadMs }

// decision is the state machine's output for one event: the records to append, and the reply to
// send.
type decision struct {
	records []metadata.Record
	// splittable means that the records may be committed in several batches: each record is valid
	// without the later ones.
	splittable bool
	// changesNothing is true if the records do not change the metadata, so that no reply has to
	// wait for their commit.
	changesNothing bool
	// upgradeQuorum asks the journal to raise kraft.version to 1. The reply waits until the upgrade
	// is committed.
	upgradeQuorum bool
	// awaitsReports means that nothing is decided yet. The request must be handled again when the
	// brokers have told the controller about the state of their logs.
	awaitsReports bool
	warnings      []warning
	reply         kmsg.Response // nil if there was no request
}

// machine is the controller's state machine. It is created when this node becomes the active
// controller, and discarded when the node loses that role.
type machine struct {
	clusterID string
	// tenure is a cluster-wide unique id of this period of leadership. When it changes, brokers
	// know that they must send their ReportLogs requests again.
	tenure int64
	hard   *hardState
	soft   *softState
	tokens tokenIndex
	// sharedAt is the last offset at which shareTopics replaced the machine's copy of the topics
	// with the committed image's copy, to save memory.
	sharedAt int64
}

func newMachine(clusterID string, image *metadata.Image, nowMs int64) (*machine, error) {
	hard, err := newHardState(image)
	if err != nil {
		return nil, err
	}
	return &machine{
		clusterID: clusterID,
		hard:      hard,
		soft:      newSoftState(image, nowMs),
		tokens:    newTokenIndex(image),
		sharedAt:  image.Offset(),
	}, nil
}

// nextOffset returns the offset of the next record.
func (m *machine) nextOffset() int64 { return m.hard.image.Offset() + 1 }

// apply applies the records of a decision to the state.
func (m *machine) apply(records []metadata.Record, lastOffset int64, epoch int32) error {
	if err := m.hard.apply(records, lastOffset, epoch); err != nil {
		return err
	}
	m.tokens.apply(records)
	return nil
}

// shareTopics saves memory on the active controller, which builds two metadata images: one in this
// state machine, and one from the committed records. If both reflect exactly the same records,
// shareTopics makes the machine use the committed image's topics instead of its own copies. The
// machine's indexes stay valid.
//
// Comparing the images' offsets and epochs is enough, because each epoch has one writer. If the
// metadata log drops records of this machine, the machine is discarded before other records are
// committed at their offsets.
func (m *machine) shareTopics(committed *metadata.Image) {
	if own := m.hard.image; committed.Offset() == own.Offset() && committed.Epoch() == own.Epoch() {
		m.hard.image, m.sharedAt = own.WithTopicsOf(committed), own.Offset()
	}
}

// request dispatches a request to its handler.
func (m *machine) request(e env, from Caller, req kmsg.Request) decision {
	if id, isOutdated := m.outdatedSender(from, req); isOutdated {
		return m.refuseOutdated(e, id, req)
	}
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		q := m.mutationQuota(e, from, r.Version, 6)
		return q.withThrottle(m.createTopics(e, q, r))
	case *kmsg.DeleteTopicsRequest:
		q := m.mutationQuota(e, from, r.Version, 5)
		return q.withThrottle(m.deleteTopics(e, q, r))
	case *kmsg.CreatePartitionsRequest:
		q := m.mutationQuota(e, from, r.Version, 3)
		return q.withThrottle(m.createPartitions(e, q, r))
	case *kmsg.AlterConfigsRequest:
		return m.alterConfigs(e, r)
	case *kmsg.IncrementalAlterConfigsRequest:
		return m.incrementalAlterConfigs(e, r)
	case *kmsg.AllocateProducerIDsRequest:
		return m.allocateProducerIDs(e, r)
	case *kmsg.BrokerRegistrationRequest:
		return m.registerBroker(e, from, r)
	case *kmsg.BrokerHeartbeatRequest:
		return m.brokerHeartbeat(e, r)
	case *kmsg.ControllerRegistrationRequest:
		return m.registerController(r)
	case *kmsg.UnregisterControllerRequest:
		return m.unregisterController(e, r)
	case *kmsg.UnregisterBrokerRequest:
		return m.unregisterBroker(e, r)
	case *kmsg.AlterPartitionRequest:
		return m.alterPartition(e, r)
	case *kmsg.ElectLeadersRequest:
		return m.electLeaders(e, r)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return m.alterReassignments(e, r)
	case *kmsg.ListPartitionReassignmentsRequest:
		return m.listReassignments(r)
	case *kmsg.AssignReplicasToDirsRequest:
		return m.assignReplicasToDirs(e, r)
	case *logreport.Request:
		return m.reportLogs(e, r)
	case *kmsg.UpdateFeaturesRequest:
		return m.updateFeatures(e, r)
	case *kmsg.AlterClientQuotasRequest:
		return m.alterClientQuotas(e, r)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		if backupwire.IsAsked(&r.UnknownTags) {
			return m.addSecrets(e, r)
		}
		return m.alterScram(r)
	case *kmsg.CreateACLsRequest:
		return m.createACLs(e, r)
	case *kmsg.DeleteACLsRequest:
		return m.deleteACLs(e, r)
	case *kmsg.CreateDelegationTokenRequest:
		return m.createToken(e, from, r)
	case *kmsg.RenewDelegationTokenRequest:
		return m.renewToken(e, from, r)
	case *kmsg.ExpireDelegationTokenRequest:
		return m.expireToken(e, from, r)
	}
	return decision{reply: failAll(req, standardError(kerr.UnsupportedVersion))}
}

// tick handles timeouts. nextMs is the delay until it must be called again.
func (m *machine) tick(e env) (d decision, nextMs int64) {
	sessionMs := max(e.config.Int64("broker.session.timeout.ms"), 0) // Kafka accepts negative values too
	period := max(sessionMs/4, 1)
	// If this process was paused, heartbeats of the brokers are still waiting to be read. So extend
	// all sessions by the length of the pause.
	if gap := e.nowMs - m.soft.lastTickMs; gap > 2*period {
		for _, it := range m.soft.sessions {
			it.renewedMs = min(it.renewedMs+gap, e.nowMs)
		}
	}
	m.soft.lastTickMs = e.nowMs
	broker, expiryMs := m.soft.nextExpiry(e.nowMs, sessionMs)
	if expiryMs <= 0 {
		delete(m.soft.sessions, broker)
		if b := m.hard.image.Broker(broker); b != nil && !b.Fenced {
			// Fence one broker per decision. The elections for the next broker must see the ISRs
			// that this decision has changed.
			return decision{records: m.fence(e, b), splittable: true}, 0
		}
		return decision{}, 0
	}
	elected, graceMs := m.electReported(e)
	if len(elected) > 0 {
		return decision{records: elected, splittable: true}, 1
	}
	// This is a decision of its own, because the elections below must see the ELRs that it clears.
	if followed := m.followFileMinISR(e); len(followed.records) > 0 {
		return followed, 1
	}
	d = m.balance(e)
	d.records = append(d.records, m.publishBalancingConfig(e)...)
	d.warnings = m.waitWarnings(e)
	expired, tokensMs := m.removeExpiredTokens(e)
	d.records = append(d.records, expired...)
	purged, trashMs := m.expireTrash(e)
	d.records = append(d.records, purged...)
	return d, min(m.untilNextRoundMs(e, period), expiryMs, trashMs, tokensMs, graceMs)
}

// checkEpoch checks that a request comes from the current registration of a broker.
func (m *machine) checkEpoch(broker int32, epoch int64) (*metadata.Broker, *apiError) {
	b := m.hard.image.Broker(broker)
	if b == nil {
		return nil, refuse(kerr.StaleBrokerEpoch, "No broker registration found for broker id %d", broker)
	}
	if b.Epoch != epoch {
		return nil, refuse(kerr.StaleBrokerEpoch, "Expected broker epoch %d, but got broker epoch %d", b.Epoch, epoch)
	}
	return b, nil
}
