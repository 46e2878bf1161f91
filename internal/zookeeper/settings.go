package zookeeper

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// effect says what a ZooKeeper setting does in this server.
type effect int

const (
	works       effect = iota
	refused            // the server does not start, because ignoring the setting would risk security or data
	unsupported        // accepted with a warning; not supported yet
	irrelevant         // accepted; it has no meaning in this server
)

// setting describes one or more keys of zoo.cfg that this server treats alike. A name that ends
// with * stands for all keys with that prefix. The off field is the value that disables the
// feature; a key with that value is ignored.
type setting struct {
	names  string
	off    string
	effect effect
	why    string
}

// settings lists all settings of ZooKeeper 3.8 and 3.9. Any other setting causes a warning. To
// regenerate the table in docs/reference/zookeeper.md from this list, run
//
//	go test ./internal/zookeeper -run TestSettingsPage -update
var settings = []setting{
	{"dataDir dataLogDir clientPort clientPortAddress maxClientCnxns maxCnxns tickTime minSessionTimeout maxSessionTimeout " +
		"snapCount snapSizeLimitInKb preAllocSize snapshot.compression.method autopurge.snapRetainCount autopurge.purgeInterval " +
		"jute.maxbuffer globalOutstandingLimit 4lw.commands.whitelist extendedTypesEnabled skipACL reconfigEnabled " +
		"DigestAuthenticationProvider.superDigest znode.container.checkIntervalMs znode.container.maxNeverUsedIntervalMs " +
		"secureClientPort secureClientPortAddress client.portUnification ssl.keyStore.location ssl.keyStore.password ssl.keyStore.passwordPath ssl.keyStore.type " +
		"ssl.trustStore.location ssl.trustStore.password ssl.trustStore.passwordPath ssl.trustStore.type ssl.clientAuth ssl.protocol ssl.enabledProtocols " +
		"ssl.ciphersuites ssl.crl ssl.ocsp ssl.authProvider ssl.handshakeDetectionTimeoutMillis X509AuthenticationProvider.superUser " +
		"authProvider.* superUser superUser.* sasl.serverconfig SASLAuthenticationProvider.superPassword letAnySaslUserDoX allowSaslFailedClients " +
		"enforce.auth.enabled enforce.auth.schemes sessionRequireClientSASLAuth",
		"", works, "as in ZooKeeper"},
	{"java.security.auth.login.config", "", works, "it names the file with the users of SASL; KAFKA_OPTS may have it instead"},
	{"metricsProvider.className metricsProvider.httpHost metricsProvider.httpPort",
		"", works, "with `PrometheusMetricsProvider`; other classes serve nothing"},
	{"ssl.crl.location ssl.ocsp.responder.url ssl.revocation.scope ssl.revocation.soft.fail ssl.allow.sha1.signatures",
		"", works, "as for brokers; Apache ZooKeeper does not have them"},
	{"requireClientAuthScheme", "", works,
		"the same as `enforce.auth.schemes` with `enforce.auth.enabled=true`; Apache ZooKeeper ignores it"},

	{"server.* dynamicConfigFile", "", refused,
		"this server runs standalone; one `server.N` line is accepted. Use Apache ZooKeeper for an ensemble"},
	{"metricsProvider.httpsPort metricsProvider.ssl.*", "", refused,
		"the metrics are served without TLS; remove it, and set metricsProvider.httpHost to an address that only your monitoring reaches"},
	{"ssl.clientHostnameVerification", "false", refused,
		"the addresses of clients are not compared with their certificates; remove it, and use ACLs with the scheme x509"},
	{"ssl.*", "", refused, "this TLS setting is not supported; remove it"},
	{"DigestAuthenticationProvider.enabled", "true", refused, "digest authentication cannot be disabled; remove it"},
	{"DigestAuthenticationProvider.digestAlg", "SHA1", refused, "ACLs use SHA1 hashes; remove it, and set ACLs with other hashes again"},
	{"audit.enable", "false", refused, "there is no audit log; remove it if you do not need one"},
	{"datadir.autocreate db.autocreate", "true", refused,
		"an empty directory always becomes a new server; remove it, and make sure that dataDir is mounted before the start"},

	{"admin.*", "", unsupported, "there is no admin server yet; set `admin.enableServer=false` to avoid this warning"},
	{"metricsProvider.*", "", unsupported, "the metrics have no other settings"},
	{"enforceQuota", "false", unsupported, "quotas of znodes are stored but not enforced"},
	{"connection_throttle_* request_throttle_* throttled_op_wait_time request_stale_connection_check request_stale_latency_check",
		"", unsupported,
		"clients are not throttled; globalOutstandingLimit limits the waiting requests"},

	{"initLimit syncLimit electionAlg electionPortBindRetry peerType group.* weight.* quorum.* sslQuorum portUnification ssl.quorum.* " +
		"quorumListenOnAllIPs quorumCnxnTimeoutMs connectToLearnerMasterLimit syncEnabled standaloneEnabled localSessionsEnabled localSessionsUpgradingEnabled " +
		"leader.* leaderServes leaderConnectDelayDuringRetryMs learner.* follower.* observer.* observerMaster.* observerMasterPort cnxTimeout fastleader.* multiAddress.* " +
		"oraclePath ensembleAuthName enableEagerACLCheck tcpKeepAlive commitLogCount snapshotSizeFactor forward_learner_requests_to_commit_processor_disabled " +
		"skipLearnerRequestToNextProcessor version",
		"", irrelevant, "it is for the servers of an ensemble"},
	{"jaasLoginRenew requireKerberosConfig kerberos.* sasl.* security.*",
		"", irrelevant, "it is for Kerberos, which is not supported, or for clients"},
	{"client.certReload sslQuorumReloadCertFiles", "", irrelevant, "a changed store is always used for new connections"},
	{"ssl.hostnameVerification ssl.allowReverseDnsLookup", "", irrelevant, "it is for clients and for the servers of an ensemble"},
	{"ssl.sslProvider", "", irrelevant, "it chooses a library of Java"},
	{"fips-mode", "", irrelevant,
		"it changes how clients and the servers of an ensemble log in and check names, and nothing in a standalone server"},
	{"forceSync forceSnapshotSync flushDelay maxWriteQueuePollTime maxBatchSize fsync.warningthresholdms txnLogSizeLimitInKb",
		"", irrelevant, "each change is on disk before it is acknowledged; all waiting changes share one fsync, without a delay"},
	{"digest.enabled closeSessionTxn.enabled serializeLastProcessedZxid.enabled snapshot.trust.empty emulate353TTLNodes",
		"", irrelevant, "files are written as by ZooKeeper with default settings, and other formats can be read"},
	{"serverCnxnFactory nio.* netty.* commitProcessor.* request_throttler.* clientPortListenBacklog clientTcpKeepAlive largeRequestMaxBytes largeRequestThreshold " +
		"intBufferStartingSizeBytes watchManagerName watcherClean* maxInProcessingDeadWatchers bitHashCacheSize maxResponseCacheSize maxGetChildrenResponseCacheSize " +
		"pathStats.* messageTracker.* IPAuthenticationProvider.* audit.*",
		"", irrelevant, "it configures internals of the Java server"},
}

// settingOf returns the entry of settings that matches key exactly or by the longest prefix, or
// nil.
func settingOf(key string) *setting {
	var found *setting
	length := -1
	for i := range settings {
		for name := range strings.FieldsSeq(settings[i].names) {
			prefix, many := strings.CutSuffix(name, "*")
			if !many && name == key {
				return &settings[i]
			}
			if many && strings.HasPrefix(key, prefix) && len(prefix) > length {
				found, length = &settings[i], len(prefix)
			}
		}
	}
	return found
}

// SettingNamed returns the setting that the name of a variable stands for, such as tickTime for
// TICK_TIME, or "" if there is none.
func SettingNamed(variable string) (key string) {
	letters := strings.NewReplacer(".", "", "_", "", "-", "")
	words := strings.Split(strings.ToLower(variable), "_")
	longest := 0
	for _, s := range settings {
		for name := range strings.FieldsSeq(s.names) {
			prefix, many := strings.CutSuffix(name, "*")
			for n := 1; n <= len(words); n++ {
				switch {
				case !strings.EqualFold(letters.Replace(prefix), strings.Join(words[:n], "")):
				case !many && n == len(words):
					return name
				case many && n < len(words) && n > longest && !slices.Contains([]string{"server.", "sasl.", "security."}, prefix):
					key, longest = prefix+strings.Join(words[n:], "."), n
				}
			}
		}
	}
	return key
}

// checkUnusedKeys handles the configuration keys that the parser has not read. The settings table
// says whether such a key causes an error, causes a warning, or is ignored.
func (r *reader) checkUnusedKeys() {
	var keys []string
	for k := range r.props {
		if !r.used[k] {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	noAdmin := strings.EqualFold(r.props["admin.enableServer"], "false")
	for _, k := range keys {
		s := settingOf(k)
		switch {
		case s == nil:
			if meant := protectionMeant(k); meant != "" {
				r.refuseMisnamed(k, meant, "", r.props[k])
			}
			r.warn("%s has no effect in this server", k)
		case r.props[k] == "", s.off != "" && strings.EqualFold(r.props[k], s.off), strings.HasPrefix(k, "admin.") && noAdmin:
		case s.effect == refused && r.err == nil:
			r.err = fmt.Errorf("%s: %s", k, s.why)
		case s.effect == unsupported:
			r.warn("%s has no effect: %s", k, s.why)
		}
	}
}

// ErrEnsemble refuses the settings of an ensemble.
var ErrEnsemble = errors.New("this configures an ensemble, but this server runs standalone; use Apache ZooKeeper or keep its own image, " +
	"run one server without this list and name only that server in zookeeper.connect, or use controllers instead of ZooKeeper")

// servers records an error if zoo.cfg describes an ensemble, because this server only runs
// standalone. As in ZooKeeper, a single server.N line still means standalone.
func (r *reader) servers() {
	var list []string
	for k := range r.props {
		if strings.HasPrefix(k, "server.") {
			list = append(list, k)
			r.used[k] = true
		}
	}
	slices.Sort(list)
	if r.text("dynamicConfigFile") != "" {
		list = append(list, "dynamicConfigFile")
	} else if len(list) < 2 {
		return
	}
	if r.err == nil {
		r.err = fmt.Errorf("%s: %w", strings.Join(list, ", "), ErrEnsemble)
	}
}
