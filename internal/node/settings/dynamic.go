package settings

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// Dynamic applies settings that were changed at run time.
type Dynamic struct {
	// TemporaryData is the node's option of that name. Set it before the first use.
	TemporaryData bool

	node int32
	live *config.Live
	log  *slog.Logger

	// cleanupStale is true while the retention and compaction settings in the metadata differ from
	// the settings in force.
	cleanupStale atomic.Bool
	invalid      health.Board // holds a problem while the last image's settings cannot be applied
	others       atomic.Pointer[[]otherCleanup]

	mu           sync.Mutex        // guards the fields below, and keeps updates in order
	cluster, own map[string]string // the cluster-wide and per-broker settings of the last image
	reported     map[string]bool   // unresolved config provider references, once logged
	retry        *time.Timer       // nil until the providers must be asked again
	hidden       []config.Hidden   // settings of the file that stored values hide, once logged
	closed       bool

	securityError error // why the settings that decide who gets in cannot be applied, or nil
}

// NewDynamic returns a Dynamic that keeps the given config.Live up to date with the node's dynamic
// settings.
func NewDynamic(node int32, live *config.Live, log *slog.Logger) *Dynamic {
	p := &Dynamic{node: node, live: live, log: log}
	p.others.Store(new([]otherCleanup))
	return p
}

// Publish implements metadata.Publisher.
func (p *Dynamic) Publish(delta *metadata.Delta, image *metadata.Image) {
	if changesBrokers(delta) {
		p.others.Store(new(otherCleanups(image, p.node)))
	}
	if !changesBrokerConfig(delta, p.node) {
		return
	}
	cluster, own := image.Config(metadata.BrokerConfig, ""), image.Config(metadata.BrokerConfig, strconv.Itoa(int(p.node)))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cluster, p.own = config.WithoutMirrors(cluster), own
	if err := p.update(); err != nil {
		p.log.Error("cannot apply the changed configuration; the previous one stays in force, except for valid settings of the listeners",
			"error", err.Error())
		// Suspend retention and compaction if their settings are among the rejected changes. The
		// operator may have raised the retention, and the old value would delete records that
		// should be kept.
		p.cleanupStale.Store(p.cleanupUnresolved() || slices.ContainsFunc(p.live.HeldBack(), decidesCleanup))
		if p.cleanupStale.Load() {
			p.log.Error(
				"retention and compaction are suspended, because their changed defaults are not in force; correct the invalid setting with kafka-configs")
		}
		p.invalid.Set(health.SettingNotApplied, "broker", err.Error())
		return
	}
	p.invalid.Clear(health.SettingNotApplied, "broker")
	p.cleanupStale.Store(p.cleanupUnresolved())
	p.warnOfHidden()
	p.log.Info("configuration changed", "cluster_overrides", len(cluster), "broker_overrides", len(own))
}

// ReportProblems reports the settings that could not be applied. Pass it to [health.Board.Watch].
func (p *Dynamic) ReportProblems(report health.Report) {
	p.invalid.ReportTo(report)
	p.reportHidden(report)
	p.reportLongerRetention(report)
	if class := p.live.Load().String("replica.selector.class"); !isKnownSelector(class) {
		report(health.Problem{
			Kind:    health.DoubtfulSetting,
			Subject: "replica.selector.class",
			Detail:  class + " is unknown, so consumers read from leaders only",
		})
	}
	for _, u := range p.live.Unresolved() {
		report(health.Problem{Kind: health.SettingNotApplied, Subject: u.Key, Detail: "cannot be resolved: " + u.Cause.Error()})
	}
	if p.cleanupStale.Load() {
		const detail = "suspended, because one of their settings could not be applied; they resume with the next valid change of the broker's settings"
		report(health.Problem{Kind: health.SettingNotApplied, Subject: "retention and compaction", Detail: detail})
	}
}

// TopicConfig returns the effective settings of a topic: its overrides on top of the broker's
// current defaults.
func (p *Dynamic) TopicConfig(topic string, overrides map[string]string) (replica.TopicConfig, error) {
	c, err := Topic(p.live.Load(), overrides)
	if err != nil {
		return c, err
	}
	c.SyncsOnlyCopy = c.SyncsOnlyCopy && !p.TemporaryData
	for _, other := range *p.others.Load() {
		keepAsLongAs(c.Log, other.cleanup.With(overrides).Limits())
	}
	if topic == ident.RemoteLogTopic {
		keepForever(c.Log)
	}
	// Never tier the topic of a coordinator, which must be able to load its state without the
	// remote store. Kafka also ignores the setting for these topics.
	if c.Log.Tiering.Enabled && ident.IsInternal(topic) {
		c.Log.Tiering = log.Tiering{}
	}
	if p.cleanupStale.Load() {
		c.Log = c.Log.Provisional()
	}
	return c, nil
}

// decidesCleanup reports whether a setting decides which records are deleted or compacted.
func decidesCleanup(name string) bool {
	for _, prefix := range [...]string{"log.retention.", "log.local.retention.", "log.cleaner.", "log.cleanup.policy"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// changesBrokerConfig reports whether a delta changes the settings of all brokers, or those of one
// node.
func changesBrokerConfig(delta *metadata.Delta, node int32) bool {
	return delta.ConfigChanged(metadata.BrokerConfig, "") || delta.ConfigChanged(metadata.BrokerConfig, strconv.Itoa(int(node)))
}

// ReplicaPublisher passes each metadata image to the replica manager. If the image changes the
// defaults of this broker, or the retention of another, it applies them to the replicas afterwards.
//
// The order matters. Suppose that one image sets retention.ms=-1 for a topic, and lowers
// log.retention.ms for the cluster. If the new default came first, the topic would briefly have the
// short retention, and could lose records.
type ReplicaPublisher struct {
	NodeID int32
	// Replicas is a [replica.Manager], except in tests.
	Replicas interface {
		metadata.Publisher
		Reconfigure()
	}
}

// Publish implements metadata.Publisher.
func (p ReplicaPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	p.Replicas.Publish(delta, image)
	if changesBrokerConfig(delta, p.NodeID) || changesOtherCleanups(delta, image, p.NodeID) {
		p.Replicas.Reconfigure()
	}
}
