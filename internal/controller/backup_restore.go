package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A topic that gregor backup restore fills has the states of a mirrored topic, with a label instead
// of a mirror; see mirror_topics.go.

// checkNewRestore validates the step with which a topic begins to be restored.
func (m *machine) checkNewRestore(topic string, change metadata.MirrorChange) *apiError {
	if change.Mirror != "" || len(change.Restore) > metadata.MaxRestoreLabelBytes {
		return refuse(kerr.InvalidConfig, "A restore has no mirror, and a label of at most %d bytes.", metadata.MaxRestoreLabelBytes)
	}
	// Any broker may come to lead the topic, and any controller may become active.
	if node := m.hard.image.NodeWithout(metadata.BackupFeature); node != "" {
		return refuse(kerr.InvalidConfig, "The cluster cannot restore a backup: %s runs Apache Kafka. "+
			"Migrate that node, or unregister it if it is gone.", node)
	}
	// A restore overwrites nothing. The one existing topic that it may take is that of a registry
	// which has never given out an id, because that topic cannot be deleted.
	image := m.hard.image
	if image.Topic(topic) != nil && (!schemausage.IsServed(image, topic) || len(image.SchemaIDs()) > 0) {
		return refuse(kerr.TopicAlreadyExists, "Topic %s exists, and is not the topic of a schema registry without schemas.", topic)
	}
	return nil
}

// checkRestoreStep refuses a step that is not the next one of the topic's own restore. It does
// nothing if neither the topic nor the step belongs to a restore.
func checkRestoreStep(topic string, before *metadata.Mirrored, change metadata.MirrorChange) *apiError {
	switch {
	case before != nil && before.Restore == change.Restore:
		// A stopped restore cannot go on, because the markers have taken offsets of the backup.
		if change.Restore != "" && change.Step == metadata.StepResume {
			return refuse(kerr.PolicyViolation, "The restore of topic %s cannot be resumed once it has stopped.", topic)
		}
	case before.IsRestoring():
		return refuse(kerr.PolicyViolation, "Topic %s %s.", topic, metadata.BeingRestored)
	case change.Restore != "":
		return refuse(kerr.PolicyViolation, "Topic %s does not belong to this restore.", topic)
	}
	return nil
}

// checkKnowsRestores refuses the registration of a broker that would serve half a topic, or apply
// retention to it.
func (m *machine) checkKnowsRestores(features []metadata.RecordFeature) *apiError {
	if hasFeature(features, metadata.BackupFeature) {
		return nil
	}
	for topic, mirrored := range m.hard.image.MirroredTopics() {
		if mirrored.IsRestoring() {
			return refuse(kerr.UnsupportedVersion, "The broker runs Apache Kafka, and topic %s %s.",
				topic.Name, metadata.BeingRestored)
		}
	}
	return nil
}
