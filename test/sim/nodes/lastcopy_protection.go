package nodes

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

const (
	protectionKey  = "deletion.protection"
	usualRetention = "604800000"
)

// meetProtection sends requests that would remove records from the topic with deletion.protection.
// It checks that they are refused or do no harm.
func (w *lastCopyWorld) meetProtection(meanwhile func()) {
	t := w.protected
	lowerDefault := alterRequest(metadata.BrokerConfig, "", map[string]string{"log.retention.ms": "9000"})
	requests := []kmsg.Request{
		deletionRequest(t),
		alterRequest(metadata.TopicConfig, t.name, map[string]string{"retention.ms": "9000"}),
		alterRequest(metadata.TopicConfig, t.name, map[string]string{"retention.bytes": "1", protectionKey: "false"}),
		lowerDefault,
	}
	if t.isTiered() {
		off := map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
		requests = append(requests, alterRequest(metadata.TopicConfig, t.name, off))
	}
	for _, req := range shuffled(w.world, requests) {
		if req == lowerDefault && w.limitPinnedRetention() {
			w.lowerDefaultBesidePin()
			continue
		}
		w.expectRefusal(kmsg.NameForKey(req.Key()), func() error { return w.send(req) })
		if w.oneIn(4) {
			meanwhile()
		}
	}
	w.expectRefusal("DeleteRecords", func() error { return w.deleteRecords(partitionName{t.name, 0}, latestOffset) })
}

// limitPinnedRetention reports whether the deletion-protected topic has its own retention.ms, so
// that the broker default does not apply to it. A recovery may have set the value to -1. In that
// case the function restores the usual retention, as the recovery plan advises.
func (w *lastCopyWorld) limitPinnedRetention() bool {
	const key = "retention.ms"
	pin := ""
	w.awaitImages("the protected topic", func(image *metadata.Image) bool {
		pin = image.Config(metadata.TopicConfig, w.protected.name)[key]
		return image.Topic(w.protected.name) != nil
	})
	switch pin {
	case "", usualRetention:
	case "-1":
		w.setProtection("false")
		w.alter(metadata.TopicConfig, w.protected.name, map[string]string{key: usualRetention})
		w.setProtection("true")
	default:
		w.fail("the protected topic has got %s=%s", key, pin)
	}
	return pin != ""
}

// lowerDefaultBesidePin sets a short cluster-wide log.retention.ms for a while. The
// deletion-protected topic has its own retention.ms, so the change must be accepted, and the topic
// must keep its records.
func (w *lastCopyWorld) lowerDefaultBesidePin() {
	heirs := slices.DeleteFunc(w.ledger.allTopics(), func(t *topic) bool { return t == w.protected || t.settings["retention.ms"] != "" })
	for _, t := range heirs {
		w.changeEverywhere(metadata.TopicConfig, t.name, "retention.ms", usualRetention)
	}
	w.changeEverywhere(metadata.BrokerConfig, "", "log.retention.ms", "9000")
	w.pause(2 * sessionTimeout)
	w.takeCensus()
	w.changeEverywhere(metadata.BrokerConfig, "", "log.retention.ms", "")
	if slices.ContainsFunc(w.differing, func(m *machine) bool { return m.settings["log.retention.ms"] != usualRetention }) {
		// Keep the topics' retention.ms. One broker has a shorter default retention, and replicas
		// may have moved to it meanwhile. Without the topic config, their records would expire.
		return
	}
	for _, t := range heirs {
		w.changeEverywhere(metadata.TopicConfig, t.name, "retention.ms", "")
	}
}

func (w *lastCopyWorld) expectRefusal(what string, send func() error) {
	w.logf("send %s, which the protection of %s must refuse", what, w.protected.name)
	w.await("the protection does not answer", func() error {
		err := send()
		if err == nil {
			w.fail("the protection does not hold: %s has succeeded", what)
		}
		return unless(err, kerr.PolicyViolation)
	})
}

// deleteRecordsOnPurpose sends DeleteRecords with a random offset for one partition. The records
// from that offset on must survive.
func (w *lastCopyWorld) deleteRecordsOnPurpose(func()) {
	name, release := w.pickPartition()
	defer release()
	offset := int64(w.random.Float64() * float64(w.awaitOffset(name, latestOffset)))
	w.await("the cluster deletes no records", func() error { return unless(w.confirmDeletion(name, offset), kerr.OffsetOutOfRange) })
}

// confirmDeletion sends one DeleteRecords request for the records before offset, and tells the data
// loss checks that these records may disappear. If the topic has deletion.protection, it is
// switched off for the request.
func (w *lastCopyWorld) confirmDeletion(name partitionName, offset int64) error {
	w.takeCensus()
	if name.topic == w.protected.name {
		w.setProtection("false")
	}
	w.logf("delete the records of %v before offset %d", name, offset)
	w.releaseIn(name, "the operator deletes them", func(p promise) bool { return p.offset < offset })
	err := w.deleteRecords(name, offset)
	if name.topic == w.protected.name {
		w.setProtection("true")
	}
	return err
}

func (w *lastCopyWorld) setProtection(value string) {
	w.changeEverywhere(metadata.TopicConfig, w.protected.name, protectionKey, value)
}

// changeEverywhere returns when all brokers that serve know the new value of a setting. An empty
// value deletes the setting.
func (w *lastCopyWorld) changeEverywhere(kind metadata.ConfigKind, name, key, value string) {
	w.alter(kind, name, map[string]string{key: value})
	w.awaitImages(key, func(image *metadata.Image) bool { return image.Config(kind, name)[key] == value })
}
