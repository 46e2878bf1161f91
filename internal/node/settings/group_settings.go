package settings

import (
	"math"
	"strings"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/metadata"
)

// ofGroup contains the settings of one group, converted for the group coordinator and for the
// leaders of share partitions.
type ofGroup struct {
	coordinator *group.Settings
	share       *share.Settings
	notApplied  string // a stored setting that is not in force, and why; "" if there is none
}

func newOfGroup(broker, v *config.Values, image *metadata.Image) ofGroup {
	omitsArchiving := image.Features()[metadata.ShareVersionFeature] < 2
	return ofGroup{coordinator: groupSettings(broker, v), share: shareSettings(broker, v, omitsArchiving)}
}

func groupSettings(broker, v *config.Values) *group.Settings {
	return &group.Settings{
		Of: [3]group.Limits{
			group.Consumer: {
				SessionTimeoutMs: v.Int32("consumer.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("consumer.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("consumer.assignment.interval.ms"), MaxSize: broker.Int("group.consumer.max.size"),
			},
			group.Share: {
				SessionTimeoutMs: v.Int32("share.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("share.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("share.assignment.interval.ms"), MaxSize: broker.Int("group.share.max.size"),
			},
			group.Streams: {
				SessionTimeoutMs: v.Int32("streams.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("streams.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("streams.assignment.interval.ms"), MaxSize: broker.Int("group.streams.max.size"),
			},
		},
		InitialDelayMs:       v.Int64("streams.initial.rebalance.delay.ms"),
		Standbys:             v.Int("streams.num.standby.replicas"),
		Warmups:              v.Int("streams.num.warmup.replicas"),
		RecoveryLag:          v.Int64("streams.acceptable.recovery.lag"),
		TaskOffsetIntervalMs: v.Int32("streams.task.offset.interval.ms"),
		RackTags:             v.List("streams.rack.aware.assignment.tags"),
	}
}

func shareSettings(broker, v *config.Values, omitsArchiving bool) *share.Settings {
	queue := strings.TrimSpace(v.String("errors.deadletterqueue.topic.name"))
	return &share.Settings{
		Rules: flight.Rules{
			LockMs:        v.Int64("share.record.lock.duration.ms"),
			MaxLocks:      v.Int64("share.partition.max.record.locks"),
			MaxDeliveries: int16(min(v.Int("share.delivery.count.limit"), math.MaxInt16)),
			Renew:         v.Bool("share.renew.acknowledge.enable"),
			DeadLetters:   queue != "",

			OmitsArchiving: omitsArchiving,
		},
		ReadCommitted:    v.String("share.isolation.level") == "read_committed",
		Earliest:         v.String("share.auto.offset.reset") == "earliest",
		Back:             v.ResetDuration(),
		DeadLetterTopic:  queue,
		DeadLetterCopy:   v.Bool("errors.deadletterqueue.copy.record.enable"),
		DeadLetterPrefix: broker.String("errors.deadletterqueue.topic.name.prefix"),
		DeadLetterCreate: broker.Bool("errors.deadletterqueue.auto.create.topics.enable"),

		// A Produce request to the dead-letter queue must fit in socket.request.max.bytes, or the
		// receiving broker closes the connection. Leave 1 KB for the request's other fields.
		DeadLetterMaxBytes: broker.Int("socket.request.max.bytes") - 1024,
	}
}
