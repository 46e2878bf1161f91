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

// ProgressLevel is the lowest level of the feature gregor.log.reports at which partition leaders
// send [Progress] reports to the controller. At this level, the metadata must mark a replica as
// behind before the leader commits records without it.
const ProgressLevel = 2

// intactTag is the number of a tagged field in BrokerRegistration. The field contains a broker
// epoch: the broker's logs have lost no records since that epoch.
const intactTag = 26490

// Announce adds the feature gregor.log.reports to a broker's registration.
//
// intactSince is the broker epoch since which the broker's logs have lost no records, or -1 if
// unknown. Logs stay intact even across a crash of the process, if the machine keeps running.
func Announce(req *kmsg.BrokerRegistrationRequest, intactSince int64) {
	feature := kmsg.NewBrokerRegistrationRequestFeature()
	feature.Name = Feature
	feature.MaxSupportedVersion = ProgressLevel
	req.Features = append(req.Features, feature)
	if intactSince >= 0 {
		req.UnknownTags.Set(intactTag, binary.BigEndian.AppendUint64(nil, uint64(intactSince)))
	}
}

// AnnounceController adds the feature gregor.log.reports to a controller's registration. It shows
// that the controller stores the [Progress] reports that partition leaders send.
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
