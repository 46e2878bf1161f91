package health

import (
	"slices"
	"time"
)

// Problems with a node's membership in its cluster, and with its metadata.
const (
	NodeWaiting           Kind = "node_waiting"
	StandingBy            Kind = "standing_by"
	BrokerFenced          Kind = "broker_fenced"
	ControllerUnreachable Kind = "controller_unreachable"
	NoMetadataLeader      Kind = "no_metadata_leader"
	MetadataLogDiffers    Kind = "metadata_log_differs"
	MetadataStalled       Kind = "metadata_stalled"
	QuorumDegraded        Kind = "quorum_degraded"
	NodeStateNotStored    Kind = "node_state_not_stored"
	ClockSkew             Kind = "clock_skew"
)

// Problems with the connection to ZooKeeper, and problems of the ZooKeeper server itself.
const (
	ZooKeeperUnreachable   Kind = "zookeeper_unreachable"
	ZooKeeperOutdated      Kind = "zookeeper_outdated"
	ZooKeeperRequestsFail  Kind = "zookeeper_requests_fail"
	ZooKeeperUnprotected   Kind = "zookeeper_unprotected"
	ZooKeeperStorageFaulty Kind = "zookeeper_storage_faulty"
)

// The problems of certificates and logins.
const (
	CertificateExpiring       Kind = "certificate_expiring"
	CertificateExpiryImminent Kind = "certificate_expiry_imminent"
	TLSNotReloaded            Kind = "tls_not_reloaded"
	RevocationCheckFailing    Kind = "revocation_check_failing"
	LoginKeysStale            Kind = "login_keys_stale"
	LoginUnavailable          Kind = "login_unavailable"
	AuditLogFailing           Kind = "audit_log_failing"
)

// The problems of listeners and settings.
const (
	ListenerUnavailable Kind = "listener_unavailable"
	ConnectionsLimited  Kind = "connections_limited"
	SettingNotApplied   Kind = "setting_not_applied"
	DoubtfulSetting     Kind = "doubtful_setting"
)

// electionGracePeriod is how long some problems must last before they are shown. It is long enough
// for a controller election, even if the first rounds fail.
const electionGracePeriod = 10 * time.Second

// nodeKinds describes the problems with startup, the metadata log, ZooKeeper, listeners and logins.
func nodeKinds() []Description {
	return slices.Concat(membershipKinds(), zooKeeperKinds(), securityKinds(), listenerKinds())
}

func membershipKinds() []Description {
	return []Description{{
		Kind: NodeWaiting, Severity: Error, GracePeriod: 5 * time.Second, AlertAfter: time.Minute,
		Summary: "A node waits for other nodes, and serves no clients until then.",
		Advice:  "Start a majority of the controllers, or ZooKeeper. If they run, check the addresses, certificates and logins with which this node connects to them.",
	}, {
		Kind: StandingBy, Severity: Note, AlertAfter: time.Hour,
		Summary: "A broker waits to take over from Apache Kafka, and serves no clients until then.",
		Advice:  "Finish the migration with gregor migrate zookeeper, or roll it back.",
	}, {
		Kind: BrokerFenced, Severity: Error, GracePeriod: electionGracePeriod,
		Summary: "A broker runs, but the controller has fenced it, so it leads no partitions.",
		Advice:  "Check its connections to the controllers or to ZooKeeper. It comes back by itself when they work.",
	}, {
		Kind: ControllerUnreachable, Severity: Error, GracePeriod: electionGracePeriod,
		Summary: "No active controller accepts the heartbeats of a broker, so the broker is fenced or cannot change its partitions.",
		Advice:  "Start a majority of the controllers. If they run, check the network, the certificates and the logins between the nodes.",
	}, {
		Kind: NoMetadataLeader, Severity: Error, GracePeriod: electionGracePeriod,
		Summary: "A node follows no leader of the metadata log, so it learns of no new topics and leaders.",
		Advice:  "Start a majority of the controllers, and check that this node reaches them. Only if most have lost their disks for good, run gregor recover.",
	}, {
		Kind: MetadataLogDiffers, Severity: Error, GracePeriod: 5 * time.Second,
		Summary: "Two nodes have different metadata logs: one was restored from an old copy, or formatted again.",
		Advice:  "Delete nothing. Put the newest directories of the controllers back. If they are lost for good, run gregor recover.",
	}, {
		Kind: MetadataStalled, Severity: Error, GracePeriod: 3 * time.Second,
		Summary: "A node cannot store or apply changes of the metadata, because a disk is full or hangs. The node steps back until the disk works.",
		Advice:  "Make room on the disk, or repair it. The node returns by itself. Stop no controller meanwhile.",
	}, {
		Kind: QuorumDegraded, Severity: Warning, GracePeriod: 30 * time.Second,
		Summary: "A controller that should vote does not, so the quorum survives fewer failures.",
		Advice:  "Stop no other controller. Correct the settings of that one, or add it again with gregor metadata-quorum add-controller.",
	}, {
		Kind: NodeStateNotStored, Severity: Warning,
		Summary: "A node cannot store what it knows of the metadata, which protects it against the loss of the controllers or of ZooKeeper.",
		Advice:  "Make room in the directory, or correct its permissions. If its disk has failed, replace the disk.",
	}, {
		Kind: ClockSkew, Severity: Warning,
		Summary: "The clocks of two nodes differ by more than a minute, so records get wrong timestamps and are deleted too early or too late.",
		Advice:  "Synchronize the clocks with NTP.",
	}}
}

func zooKeeperKinds() []Description {
	return []Description{{
		Kind: ZooKeeperUnreachable, Severity: Error, GracePeriod: 5 * time.Second, AlertAfter: 30 * time.Second,
		Summary: "A broker has no connection to ZooKeeper. Without ZooKeeper no topic can change and no leader is elected.",
		Advice:  "Start ZooKeeper. If it runs, check zookeeper.connect, the network, and the broker's certificate and login.",
	}, {
		Kind: ZooKeeperOutdated, Severity: Error,
		Summary: "ZooKeeper has lost its data, or is older than what the brokers have seen. No topic can change and no leader is elected.",
		Advice:  "Stop ZooKeeper, and start it with its newest dataDir and dataLogDir. If those are lost for good, stop the brokers and run gregor recover.",
	}, {
		Kind: ZooKeeperRequestsFail, Severity: Warning, GracePeriod: electionGracePeriod,
		Summary: "ZooKeeper refuses requests of a broker, so znodes are outdated or the changes of tools are not applied.",
		Advice:  "Check the ACLs of the znode, and that no other process has the same broker.id. Delete the znode of a request that is stuck.",
	}, {
		Kind: ZooKeeperUnprotected, Severity: Warning, GracePeriod: time.Minute,
		Summary: "Others than the brokers can change the metadata in ZooKeeper, although the brokers check permissions or should protect it.",
		Advice:  "Give all brokers the same login or certificate name for ZooKeeper, set zookeeper.set.acl=true, and start them all.",
	}, {
		Kind: ZooKeeperStorageFaulty, Severity: Error,
		Summary: "A ZooKeeper server cannot write snapshots or remove old files, or has loaded other data than it wrote.",
		Advice:  "Make room in dataDir and dataLogDir, or correct their permissions. If the digests differ, compare the data with a backup.",
	}}
}

func securityKinds() []Description {
	const renew = "Running nodes read changed key stores and trust stores by themselves. Those of gregor secure are renewed with gregor secure --renew."
	return []Description{{
		Kind: CertificateExpiring, Severity: Warning,
		Summary: "A certificate or an authority expires within 30 days.",
		Advice:  "Renew it, or remove it from the trust store if nobody needs it. " + renew,
	}, {
		Kind: CertificateExpiryImminent, Severity: Error,
		Summary: "A certificate or an authority has expired, or expires within 7 days. From then on new connections fail.",
		Advice:  "Renew it now. " + renew,
	}, {
		Kind: TLSNotReloaded, Severity: Warning, GracePeriod: 5 * time.Second,
		Summary: "Changed TLS settings or stores cannot be used. The old ones stay in force, but the next start may fail.",
		Advice:  "Correct the store or its password, or put the old file back.",
	}, {
		Kind: RevocationCheckFailing, Severity: Warning,
		Summary: "A revocation list is outdated or cannot be read, so valid certificates may be refused, or revoked ones accepted.",
		Advice:  "Replace the list, or repair the way to the server that has the lists or answers OCSP.",
	}, {
		Kind: LoginKeysStale, Severity: Warning, GracePeriod: 30 * time.Second,
		Summary: "The keys of an identity provider or a keytab cannot be read again. Logins with new keys are refused.",
		Advice:  "Check the identity provider and sasl.oauthbearer.jwks.endpoint.url, or the keytab.",
	}, {
		Kind: LoginUnavailable, Severity: Error, GracePeriod: 5 * time.Second,
		Summary: "A listener has no keys to check logins with, so it refuses all logins of a mechanism.",
		Advice:  "Check the identity provider and sasl.oauthbearer.jwks.endpoint.url, or the keytab.",
	}, {
		Kind: AuditLogFailing, Severity: Warning, GracePeriod: electionGracePeriod,
		Summary: "The audit log cannot be written or rotated. Events wait in memory, and are dropped when the queue is full.",
		Advice:  "Make room for audit.log.file and check its permissions, or bring the partitions of audit.log.topic back.",
	}}
}

func listenerKinds() []Description {
	return []Description{{
		Kind: ListenerUnavailable, Severity: Error, GracePeriod: 5 * time.Second,
		Summary: "A listener accepts no connections, or clients cannot find it.",
		Advice:  "Remove the cause: a port in use, the limit of open files, an invalid stored setting, or a setting whose provider has no value.",
	}, {
		Kind: ConnectionsLimited, Severity: Warning, GracePeriod: electionGracePeriod,
		Summary: "A listener has reached its limit of connections, so new clients wait or are refused.",
		Advice:  "Find the clients that hold many connections, or raise the limit.",
	}, {
		Kind: SettingNotApplied, Severity: Warning,
		Summary: "A setting is stored, but is not in force as it is stored.",
		Advice:  "Correct or delete it with gregor configs.",
	}, {
		Kind: DoubtfulSetting, Severity: Note, AlertAfter: time.Hour,
		Summary: "A node has found something in its settings that is probably a mistake.",
		Advice:  "Correct the setting, unless it is intended.",
	}}
}
