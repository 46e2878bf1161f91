package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Feature is the supported feature with which a broker announces that it sends ReportLogs. It is
// never finalized. Its range includes level 0, so every controller, including Apache Kafka's,
// accepts and stores it.
const Feature = "gregor.log.reports"

// ProgressLevel is the first level of Feature at which a leader sends [Progress]. Such a leader
// commits records without a replica only after the metadata has marked that replica as behind.
const ProgressLevel = 2

// intactTag is the tagged field of BrokerRegistration that contains the broker epoch since which
// the broker's logs have lost no records.
const intactTag = 26490

// Announce adds Feature to a broker's registration. intactSince is the broker epoch since which the
// logs have lost no records, because only the process has ended and the machine has kept running.
// Pass -1 if that is unknown.
func Announce(req *kmsg.BrokerRegistrationRequest, intactSince int64) {
	feature := kmsg.NewBrokerRegistrationRequestFeature()
	feature.Name = Feature
	feature.MaxSupportedVersion = ProgressLevel
	req.Features = append(req.Features, feature)
	if intactSince >= 0 {
		req.UnknownTags.Set(intactTag, binary.BigEndian.AppendUint64(nil, uint64(intactSince)))
	}
}

// AnnounceController adds Feature to a controller's registration, to announce that it records the
// [Progress] of leaders.
func AnnounceController(req *kmsg.ControllerRegistrationRequest) {
	req.Features = append(req.Features, kmsg.ControllerRegistrationRequestFeature{Name: Feature, MaxSupportedVersion: ProgressLevel})
}

// IntactSince returns the broker epoch since which the registering broker's logs have lost no
// records, or -1 if that is unknown; see [Announce].
func IntactSince(req *kmsg.BrokerRegistrationRequest) int64 {
	value, _ := tagged.Value(&req.UnknownTags, intactTag)
	if len(value) < 8 {
		return -1
	}
	return int64(binary.BigEndian.Uint64(value))
}
