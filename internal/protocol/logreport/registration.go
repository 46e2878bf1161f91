package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Feature is the supported feature by which a registration says that its broker sends reports. It is never finalized. Its range
// includes level 0, so every controller accepts it and stores it with the registration, also one of Apache Kafka.
const Feature = "gregor.log.reports"

// ProgressLevel is the level of Feature from which on a leader sends [Progress], and commits nothing without a replica that the
// metadata has not marked as behind.
const ProgressLevel = 2

// intactTag is the tagged field of BrokerRegistration that has the value of [IntactSince].
const intactTag = 26490

// Announce says in a registration that the broker sends reports. intactSince is the broker epoch since which its logs have lost
// nothing, because only its process has ended; -1 if that is not known.
func Announce(req *kmsg.BrokerRegistrationRequest, intactSince int64) {
	feature := kmsg.NewBrokerRegistrationRequestFeature()
	feature.Name = Feature
	feature.MaxSupportedVersion = ProgressLevel
	req.Features = append(req.Features, feature)
	if intactSince >= 0 {
		req.UnknownTags.Set(intactTag, binary.BigEndian.AppendUint64(nil, uint64(intactSince)))
	}
}

// AnnounceController says in a registration that the controller records the [Progress] of leaders.
func AnnounceController(req *kmsg.ControllerRegistrationRequest) {
	req.Features = append(req.Features, kmsg.ControllerRegistrationRequestFeature{Name: Feature, MaxSupportedVersion: ProgressLevel})
}

// IntactSince returns the broker epoch that was passed to [Announce], or -1.
func IntactSince(req *kmsg.BrokerRegistrationRequest) int64 {
	value, _ := tagged.Value(&req.UnknownTags, intactTag)
	if len(value) < 8 {
		return -1
	}
	return int64(binary.BigEndian.Uint64(value))
}
