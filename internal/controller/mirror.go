package controller

import (
	"math"
	"slices"

	"gregor/internal/auth/acl"
	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// applyMirrorSettings validates a change of broker settings as far as it concerns mirrors. named
// has the keys of the request. A request that replaces all settings keeps the mirrors, which its
// sender cannot see.
func (m *machine) applyMirrorSettings(
	e env, pending pendingSettings, broker string, old, next map[string]string, named []string,
) ([]metadata.Record, *apiError) {
	changed := map[string]string{}
	for _, key := range named {
		changed[key] = ""
	}
	for key, value := range old {
		if _, isNamed := changed[key]; config.IsMirrorSetting(key) && !isNamed {
			next[key] = value
		}
	}
	var records []metadata.Record
	for _, name := range metadata.MirrorNames(changed) {
		if broker != "" {
			return nil, refuse(kerr.InvalidConfig, "A mirror belongs to the whole cluster, and not to one broker. Use gregor mirror.")
		}
		if err := checkRevision(name, old, next, named); err != nil {
			return nil, err
		}
		if err := m.checkMirror(name, next); err != nil {
			return nil, err
		}
		if err := checkLoginStays(m.hard.image.Mirror(name), old, next, named); err != nil {
			return nil, err
		}
		if m.hard.image.Mirror(name) == nil && slices.Contains(metadata.MirrorNames(next), name) {
			records = append(records, m.leaveProducerIDs(e, pending)...)
		}
	}
	return records, nil
}

// checkRevision refuses a request that was delayed until after another change of the mirror. A
// deletion names no revision.
func checkRevision(name string, old, next map[string]string, named []string) *apiError {
	key := metadata.MirrorRevisionKey(name)
	if !slices.Contains(named, key) || next[key] == "" || metadata.MirrorRevision(name, next) == metadata.MirrorRevision(name, old)+1 {
		return nil
	}
	return refuse(kerr.InvalidUpdateVersion, "Mirror %.100s has changed since this request was sent. Repeat the command.", name)
}

// checkMirror validates the cluster-wide settings of one mirror after a change.
func (m *machine) checkMirror(name string, next map[string]string) *apiError {
	if !slices.Contains(metadata.MirrorNames(next), name) {
		if topic := m.closedTopic(name); topic != "" {
			return refuse(kerr.PolicyViolation, "Mirror %s cannot be deleted, because topic %s is not open. "+
				"Open its topics with gregor mirror promote or failover, or pause the mirror and delete them.", name, topic)
		}
		return nil
	}
	wanted, err := metadata.ParseMirror(name, next)
	if err != nil {
		return refuse(kerr.InvalidConfig, "Mirror %.100q cannot be stored: %v. Use gregor mirror.", name, err)
	}
	old := m.hard.image.Mirror(name)
	switch {
	case wanted.SourceID == m.clusterID:
		return refuse(kerr.InvalidConfig, "The source of mirror %s is this cluster itself. Correct --source or --bootstrap-server.", name)
	case old != nil && old.SourceID != wanted.SourceID && m.closedTopic(name) != "":
		return refuse(kerr.InvalidConfig, "Mirror %s has topics of cluster %s, so it cannot follow another cluster.", name, old.SourceID)
	case old == nil:
		return m.checkMirrorsAreHonoured()
	}
	return nil
}

// checkLoginStays refuses a change that would make the brokers send a stored login to another
// address. Whoever changes the source, or a part of the client's properties, must replace them all.
// stored is nil for a new mirror.
func checkLoginStays(stored *metadata.Mirror, old, next map[string]string, named []string) *apiError {
	if stored == nil || len(stored.Client) == 0 {
		return nil
	}
	isChanged := func(key string) bool { return old[key] != next[key] }
	isKept := func(key string) bool { return old[key] != "" && !slices.Contains(named, key) }
	keys := stored.ClientKeys()
	if slices.ContainsFunc(keys, isKept) && (isChanged(stored.Key("source")) || slices.ContainsFunc(keys, isChanged)) {
		return refuse(kerr.InvalidConfig,
			"The stored login of mirror %s is not sent to another address. Give --source-config together with --source.", stored.Name)
	}
	return nil
}

// closedTopic returns a topic of a mirror that is not open, or "". With the name "", it considers
// all mirrors.
func (m *machine) closedTopic(mirror string) string {
	for topic, mirrored := range m.hard.image.MirroredTopics() {
		if mirrored.IsClosed() && (mirror == "" || mirrored.Mirror == mirror) {
			return topic.Name
		}
	}
	return ""
}

// checkMirrorsAreHonoured refuses to mirror while any registered node would let clients write to a
// mirrored topic. Any broker may come to lead the topic, and any controller may become active.
func (m *machine) checkMirrorsAreHonoured() *apiError {
	if node := m.hard.image.NodeWithoutMirrors(); node != "" {
		return refuse(kerr.InvalidConfig, "The cluster cannot mirror: %s runs Apache Kafka, "+
			"and would accept writes to mirrored topics. Migrate that node, or unregister it if it is gone.", node)
	}
	return nil
}

// checkKnowsMirrors refuses the registration of a broker that would accept writes to a mirrored
// topic.
func (m *machine) checkKnowsMirrors(features []metadata.RecordFeature) *apiError {
	if hasFeature(features, metadata.MirrorFeature) {
		return nil
	}
	if topic := m.closedTopic(""); topic != "" {
		return refuse(kerr.UnsupportedVersion, "The broker runs Apache Kafka, which would accept writes to "+
			"the mirrored topic %s. Open the topics first, with gregor mirror promote or failover.", topic)
	}
	return nil
}

func hasFeature(features []metadata.RecordFeature, name string) bool {
	return slices.ContainsFunc(features, func(f metadata.RecordFeature) bool { return f.Name == name })
}

// isMirroredACL reports whether one of the mirrors has created an ACL.
func (m *machine) isMirroredACL(r *metadata.AccessControlEntryRecord) bool {
	names := metadata.MirrorNames(m.hard.image.Config(metadata.BrokerConfig, ""))
	return slices.ContainsFunc(names, func(name string) bool { return r.ID == metadata.MirroredACLID(name, r) })
}

// revokeCopiedPermissions returns the records that remove the copied ALLOW entries of a topic that
// is deleted before it was opened. They would open a later topic of this cluster's own, and nobody
// would revoke them. The denials stay, because the topic may come back from the trash.
func (m *machine) revokeCopiedPermissions(topic string) (records []metadata.Record) {
	mirrored := m.hard.image.Mirrored(topic)
	if !mirrored.IsClosed() {
		return nil
	}
	permissions := acl.Filter{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &topic, PatternType: kmsg.ACLResourcePatternTypeLiteral,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	for _, r := range m.hard.acls.Select(&permissions) {
		if r.ID == metadata.MirroredACLID(mirrored.Mirror, r) {
			records = append(records, &metadata.RemoveAccessControlEntryRecord{ID: r.ID})
		}
	}
	return records
}

// addPlaceholder returns the record that keeps a copy closed when it comes back from the trash
// without its permissions. The mirror removes the placeholder once it has asked the source.
func (m *machine) addPlaceholder(e env, topic string, configs map[string]string) []metadata.Record {
	mirrored := metadata.MirroredOf(configs)
	placeholder := metadata.MirrorPlaceholder(topic)
	if !e.hasAuthorizer || !mirrored.IsClosed() || m.sameACL(&placeholder) != nil {
		return nil
	}
	placeholder.ID = metadata.MirroredACLID(mirrored.Mirror, &placeholder)
	return []metadata.Record{&placeholder}
}

// removePlaceholder returns the record that removes the placeholder from the name of a new or
// restored topic that is no copy. No mirror would remove it, and it could lock out the topic's
// users.
func (m *machine) removePlaceholder(topic string, configs map[string]string) []metadata.Record {
	placeholder := metadata.MirrorPlaceholder(topic)
	stored := m.sameACL(&placeholder)
	if stored == nil || configs[config.MirrorKey] != "" {
		return nil
	}
	return []metadata.Record{&metadata.RemoveAccessControlEntryRecord{ID: stored.ID}}
}

// isLatePlaceholder reports whether r is the placeholder for a name that a topic of this cluster's
// own has taken since the mirror has looked.
func (m *machine) isLatePlaceholder(r *metadata.AccessControlEntryRecord) bool {
	topic := r.ResourceName
	return *r == metadata.MirrorPlaceholder(topic) && m.hard.image.Topic(topic) != nil && m.hard.image.Mirrored(topic) == nil
}

// leaveProducerIDs moves the cluster's producer ids far away from those of any source, once in a
// request. A producer that moves here without a restart keeps the id that the source has given it.
// If a producer of this cluster had the same id, the batch of one could be dropped as a retry of
// the other.
//
// A part of the step is random. Two clusters that take turns would otherwise take the same steps
// from the same floor, and so would meet again and again.
func (m *machine) leaveProducerIDs(e env, pending pendingSettings) []metadata.Record {
	next := m.hard.image.NextProducerID()
	if *pending.leftProducerIDs || next > math.MaxInt64/2 {
		return nil
	}
	*pending.leftProducerIDs = true
	next = max(next+metadata.ProducerIDMargin, metadata.Floor(metadata.ProducerIDsPerSecond, e.wallMs()))
	next += int64(e.random(metadata.ProducerIDMargin))
	return []metadata.Record{&metadata.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: next}}
}
