package rebuild

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
)

// Recovered metadata may have outdated topic settings, under which the brokers would delete records
// as soon as they start. So a recovery turns off retention and compaction until the operator has
// checked the settings. It does so for the user topics whose settings may be outdated, for those
// that have deletion protection and rely on a broker default, and on request for all.

const (
	policyKey  = "cleanup.policy"
	minLagKey  = "min.compaction.lag.ms"
	maxLagKey  = "max.compaction.lag.ms" // its value must not be below min.compaction.lag.ms
	endlessLag = "9223372036854775807"
)

// pinInherited preserves the cleanup settings of a topic with deletion protection. Where the topic
// relies on a broker default, it copies the value into the topic's own configuration. The value
// would otherwise be lost: it is recorded only in the brokers' registrations, and a recovery drops
// these.
func (t *topic) pinInherited(image *metadata.Image) {
	if !config.IsProtected(t.config) {
		return
	}
	for key := range config.InheritedCleanup().Settings() {
		if _, isOwn := t.config[key]; !isOwn {
			t.inherited = append(t.inherited, key)
		}
	}
	t.pins = controller.PinsForAnyBroker(image, image.TopicByID(t.id))
	maps.Copy(t.config, t.pins)
}

// stopCleanups turns off retention and compaction for the topics whose recovered settings may be
// outdated, and so might delete too much. It must run after all other changes of settings.
func (b *builder) stopCleanups() {
	var isAnyStopped, isAnyOutdated bool
	isCurrent := b.isCopyCurrent()
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		t := b.topics[name]
		if _, internal := b.Internal[name]; !internal {
			mayBeOutdated := !b.ConfirmRetention && (!isCurrent || b.base.TopicByID(t.id) == nil)
			isStopped := b.stopRetention(t, mayBeOutdated)
			isStopped = b.stopCompaction(t, mayBeOutdated) || isStopped
			isAnyStopped = isAnyStopped || isStopped
			isAnyOutdated = isAnyOutdated || isStopped && mayBeOutdated
		}
		b.describePins(t)
	}
	if isAnyOutdated {
		b.change("The sources do not show that these topics had no later settings. " +
			"If you know it, --confirm-retention leaves them as they were.")
	}
	if isAnyStopped {
		b.change(
			"Topics whose retention or compaction is stopped grow until you set these values again, so keep this plan. Set the values of a topic in one command. " +
				"The former values may be outdated, so check first that they were not raised since, and that cleanup.policy is right. " +
				"For a protected topic, wait until all nodes run this release, lift the protection, set the values for the topic, and turn the protection on again.")
	}
}

// isCopyCurrent reports whether the sources show that no broker has run with later settings than
// those of the chosen copy.
func (b *builder) isCopyCurrent() bool {
	c := b.Chosen
	if c == nil || c.isDamaged() || len(b.Unseen) > 0 {
		return false
	}
	evidence, _ := b.evidenceOfLater()
	isSilent := func(d *Directory) bool { return len(d.Replicas) > 0 && c.relationTo(d) == unknown }
	return evidence == "" && !slices.ContainsFunc(b.Directories, isSilent)
}

func (c *Copy) isDamaged() bool { return c.HighestOffset > c.Image.Offset()+1 || len(c.Damage) > 0 }

// stopRetention sets the topic's retention.ms and retention.bytes to unlimited if their recovered
// values may be outdated. It reports whether it changed a setting.
func (b *builder) stopRetention(t *topic, mayBeOutdated bool) bool {
	_, hasPolicy := t.config[policyKey]
	// If the topic inherited cleanup.policy from the brokers, its former policy may be unknown now.
	// It might have been "compact", which ignores retention.ms and retention.bytes. Turn both
	// limits off in that case, so that they do not start deleting records after the recovery.
	isPolicyInDoubt := t.inherits(policyKey) && !hasPolicy
	var keys []string
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if b.StopRetention || isPolicyInDoubt || (mayBeOutdated || t.inherits(key)) && t.mayHavePolicy("delete") {
			keys = append(keys, key)
		}
	}
	if !b.override(t, keys, "-1") {
		return false
	}
	// With remote.log.copy.disable, the local retention must equal the total retention. Set it to
	// -2, which means "the same as the total retention".
	if config.IsTrue(t.config[copyDisabledKey]) {
		b.override(t, []string{"local.retention.ms", "local.retention.bytes"}, "-2")
	}
	return true
}

// stopCompaction suspends compaction, including the removal of tombstones, for a topic whose
// recovered settings may be outdated. It reports whether it changed a setting.
//
// It sets the compaction lag to the maximum. It leaves cleanup.policy alone, because clients such
// as Kafka Connect refuse topics with the wrong policy.
func (b *builder) stopCompaction(t *topic, mayBeOutdated bool) bool {
	isInDoubt := b.StopCompaction || mayBeOutdated ||
		slices.ContainsFunc([]string{policyKey, minLagKey, maxLagKey, "delete.retention.ms"}, t.inherits)
	return isInDoubt && t.mayHavePolicy("compact") && b.override(t, []string{minLagKey, maxLagKey}, endlessLag)
}

// override sets the given settings of a topic to value, and reports whether any of them has
// changed.
func (b *builder) override(t *topic, keys []string, value string) bool {
	if !slices.ContainsFunc(keys, func(key string) bool { return t.config[key] != value }) {
		return false
	}
	var next, former []string
	for _, key := range keys {
		next = append(next, key+"="+value)
		former = append(former, cmp.Or(t.config[key], "the broker's default"))
		t.config[key] = value
		delete(t.pins, key)
	}
	verb := "They were"
	if len(keys) == 1 {
		verb = "It was"
	}
	b.change("Set %s for topic %s. %s %s.", strings.Join(next, " and "), t.name, verb, strings.Join(former, " and "))
	return true
}

func (b *builder) describePins(t *topic) {
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(t.pins)) {
		texts = append(texts, key+"="+t.pins[key])
	}
	if len(texts) > 0 {
		b.change("Give the protected topic %s settings of its own, because its brokers may start with other defaults: %s.",
			t.name, strings.Join(texts, ", "))
	}
}

func (t *topic) inherits(key string) bool { return slices.Contains(t.inherited, key) }

// mayHavePolicy reports whether the topic's cleanup.policy may include policy. That is always so if
// the topic does not set cleanup.policy, because the brokers may restart with any default.
func (t *topic) mayHavePolicy(policy string) bool {
	policies, isSet := t.config[policyKey]
	return !isSet || strings.Contains(policies, policy)
}
