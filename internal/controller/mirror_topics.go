package controller

import (
	"math"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// sourceEpochMargin is how far the first leader epoch of a mirrored topic is above the
	// source's. A client that moves here without a restart ignores metadata with a lower epoch than
	// it has seen, and the source goes on electing leaders for as long as it is followed.
	sourceEpochMargin = 1_000_000
	// maxFirstEpoch leaves epochs for the topic's own elections.
	maxFirstEpoch = math.MaxInt32 - 100*sourceEpochMargin
	// maxMirroredBytes is the longest value of a setting that Apache Kafka can read.
	maxMirroredBytes = math.MaxInt16
)

// beginMirrored handles the setting gregor.mirror of a new topic. It replaces the request in
// configs with the topic's state, and gives the partitions their first leader epoch.
func (b *topicBatch) beginMirrored(topic string, configs map[string]string, partitions []*metadata.Partition) *apiError {
	text, isMirrored := configs[config.MirrorKey]
	if !isMirrored {
		return nil
	}
	change, err := metadata.ParseMirrorChange(text)
	if _, restores := configs[metadata.RestoreKey]; err != nil || change.Step != metadata.StepCreate || restores {
		return refuse(kerr.InvalidConfig, "Only a mirror can create a topic with %s. Leave that setting out.", config.MirrorKey)
	}
	mirrored, refusal := b.beginFollowing(b.env, topic, change, -1)
	if refusal != nil {
		return refusal
	}
	configs[config.MirrorKey] = mirrored.String()
	for _, p := range partitions {
		p.LeaderEpoch = mirrored.First
	}
	return nil
}

// beginFollowing returns the state of a topic that is created by a mirror, or reversed. own is the
// topic's highest leader epoch so far.
func (m *machine) beginFollowing(e env, topic string, change metadata.MirrorChange, own int32) (*metadata.Mirrored, *apiError) {
	if change.Restore != "" {
		if err := m.checkNewRestore(topic, change); err != nil {
			return nil, err
		}
	} else if mirror := m.hard.image.Mirror(change.Mirror); mirror == nil || mirror.State == metadata.MirrorEnded {
		// A request that was on its way during a failover must not leave a topic that nobody opens.
		return nil, refuse(kerr.PolicyViolation, "Mirror %.100q does not exist, or takes no new topics.", change.Mirror)
	}
	if ident.IsOfBrokers(topic) {
		return nil, refuse(kerr.InvalidTopicException, "The internal topic %s cannot be mirrored.", topic)
	}
	highest := max(change.SourceEpoch, own, 0)
	if highest > maxFirstEpoch {
		return nil, refuse(kerr.InvalidConfig, "Topic %s has the leader epoch %d, which leaves no room for higher ones.", topic, highest)
	}
	return &metadata.Mirrored{
		Mirror: change.Mirror, Restore: change.Restore, State: metadata.MirrorFollowing, SourceID: change.SourceID,
		Own: own, First: highest + sourceEpochMargin, SinceMs: e.wallMs(), Cuts: change.Cuts,
	}, m.checkMirrorsAreHonoured()
}

// applyMirrorChange handles the setting gregor.mirror in a change of a topic's settings. It
// replaces the request in next with the topic's new state. The returned records raise the leader
// epochs, and must be committed together with that setting.
func (m *machine) applyMirrorChange(
	e env, pending pendingSettings, name string, old, next map[string]string, named []string,
) ([]metadata.Record, *apiError) {
	topic := m.hard.image.Topic(name)
	if !slices.Contains(named, config.MirrorKey) || topic == nil {
		// A request that replaces all settings keeps this one, which its sender cannot see.
		if was, had := old[config.MirrorKey]; had {
			next[config.MirrorKey] = was
			if mirrored := metadata.MirroredOf(old); noteTombstoneRetention(e, mirrored, old, next) {
				next[config.MirrorKey] = mirrored.String()
			}
		}
		return nil, nil
	}
	change, err := metadata.ParseMirrorChange(next[config.MirrorKey])
	if err != nil {
		return nil, refuse(kerr.InvalidConfig, "%s cannot be edited: %v.", config.MirrorKey, err)
	}
	if metadata.UUID(change.TopicID) != topic.ID {
		return nil, refuse(kerr.InconsistentTopicID, "Topic %s was deleted and created again. Repeat the command.", name)
	}
	before := metadata.MirroredOf(old)
	after, refusal := m.nextMirrored(e, topic, before, change)
	if refusal != nil {
		return nil, refusal
	}
	noteTombstoneRetention(e, after, old, next)
	next[config.MirrorKey] = after.String()
	if len(next[config.MirrorKey]) > maxMirroredBytes {
		return nil, refuse(kerr.InvalidConfig,
			"Topic %s has too many partitions for a reverse. Delete it here, and it is copied anew.", name)
	}
	if before != nil && before.State == after.State {
		return nil, nil
	}
	var records []metadata.Record
	if after.State == metadata.MirrorStopped {
		records = m.leaveProducerIDs(e, pending)
	}
	epoch := max(after.Epoch(), highestEpoch(topic)+1)
	for i, p := range topic.Partitions {
		records = append(records, p.WithLeaderEpoch(epoch).RecordWithHistory(topic.ID, int32(i)))
	}
	return records, nil
}

// noteTombstoneRetention keeps the old delete.retention.ms of a following topic in mirrored, if a
// change of the settings may raise it. It reports whether it has changed mirrored.
func noteTombstoneRetention(e env, mirrored *metadata.Mirrored, old, next map[string]string) bool {
	const key = "delete.retention.ms"
	before, err := strconv.ParseInt(old[key], 10, 64)
	if err != nil || !mirrored.Follows() {
		return false
	}
	if after, err := strconv.ParseInt(next[key], 10, 64); err == nil && after <= before {
		return false
	}
	mirrored.KeptMs = mirrored.ShortestKeptMs(before, 0)
	mirrored.KeptUntilMs = e.wallMs()
	return true
}

// nextMirrored returns the state of a topic after a step. before is nil for a topic that was never
// mirrored. A step that has already been taken succeeds, and changes nothing.
func (m *machine) nextMirrored(
	e env, topic *metadata.Topic, before *metadata.Mirrored, change metadata.MirrorChange,
) (*metadata.Mirrored, *apiError) {
	// A delayed request must not take a topic a second time, after its restore has ended.
	isRestored := change.Restore != "" && before != nil && before.Restore == change.Restore
	if change.Step == metadata.StepReverse && !before.IsClosed() && !isRestored {
		if len(change.Cuts) != len(topic.Partitions) || slices.Min(change.Cuts) < 0 {
			return nil, refuse(kerr.InvalidConfig, "The partitions of topic %s have changed. Repeat the command.", topic.Name)
		}
		return m.beginFollowing(e, topic.Name, change, highestEpoch(topic))
	}
	if err := checkRestoreStep(topic.Name, before, change); err != nil {
		return nil, err
	}
	if before == nil || before.Mirror != change.Mirror || before.Restore != change.Restore {
		return nil, refuse(kerr.PolicyViolation, "Topic %s does not belong to mirror %.100q.", topic.Name, change.Mirror)
	}
	after := *before
	type move struct {
		from metadata.MirrorState
		step metadata.MirrorStep
	}
	switch (move{before.State, change.Step}) {
	case move{metadata.MirrorFollowing, metadata.StepCopy}:
		after.CaughtUpMs = max(after.CaughtUpMs, change.CaughtUpMs)
		if after.CaughtUpMs > after.KeptUntilMs {
			after.KeptMs, after.KeptUntilMs = 0, 0
		}
	case move{metadata.MirrorFollowing, metadata.StepAlign}:
		after.Aligned = true
	case move{metadata.MirrorFollowing, metadata.StepStop}:
		after.State = metadata.MirrorStopped
		after.Stop = highestEpoch(topic) + 1
	case move{metadata.MirrorStopped, metadata.StepResume}:
		after.State = metadata.MirrorFollowing
		after.Stop = 0
	case move{metadata.MirrorStopped, metadata.StepOpen}:
		after.State = metadata.MirrorOpen
		after.Open = highestEpoch(topic) + 1
		after.Forced = change.Forced || after.Restore != "" // The saved cluster has gone on after the backup.
	case move{metadata.MirrorFollowing, metadata.StepReverse}, move{metadata.MirrorFollowing, metadata.StepResume},
		move{metadata.MirrorStopped, metadata.StepStop},
		move{metadata.MirrorOpen, metadata.StepStop}, move{metadata.MirrorOpen, metadata.StepOpen}:
	default:
		return nil, refuse(kerr.PolicyViolation, "Topic %s is %s, so the step %.20q of %s is not possible.",
			topic.Name, before.State, change.Step, before.Owner())
	}
	return &after, nil
}

func highestEpoch(topic *metadata.Topic) (highest int32) {
	for _, p := range topic.Partitions {
		highest = max(highest, p.LeaderEpoch)
	}
	return highest
}

// checkMirroredGrowth lets only its mirror add partitions to a topic that is not open. sender is
// the mirror that has sent the request, the label of a restore, or "".
func checkMirroredGrowth(topic string, mirrored *metadata.Mirrored, sender string) *apiError {
	switch {
	case mirrored.IsRestoring() && mirrored.Follows() && mirrored.Restore == sender:
	case mirrored.IsRestoring():
		return refuse(kerr.PolicyViolation, "Topic %s %s.", topic, metadata.BeingRestored)
	case sender != "" && (!mirrored.Follows() || mirrored.Mirror != sender):
		return refuse(kerr.PolicyViolation, "Topic %s does not follow mirror %.100q.", topic, sender)
	case sender == "" && mirrored.IsClosed():
		return refuse(kerr.PolicyViolation, "Topic %s is a copy in mirror %s. Add the partitions at the source.", topic, mirrored.Mirror)
	}
	return nil
}
