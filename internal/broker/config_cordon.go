package broker

import (
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// asCordonRemoval recognizes the request with which `gregor decommission` removes its own cordon
// from a stopped broker. It reports whether res only deletes cordoned.log.dirs of a fenced or
// unregistered broker, and the operator has set no part of that value. If so, the returned resource
// also deletes the settings that mark the cordon as the command's, because a client cannot list
// them once the broker is down.
//
// Kafka's brokers refuse every change for another broker. This exception lets the command clean up
// without access to a controller listener. Do not extend it: a fenced broker may still be alive and
// need its other settings, such as key stores.
func asCordonRemoval(
	image *metadata.Image, res kmsg.IncrementalAlterConfigsRequestResource,
) (kmsg.IncrementalAlterConfigsRequestResource, bool) {
	if res.ResourceType != kmsg.ConfigResourceTypeBroker || len(res.Configs) != 1 {
		return res, false
	}
	deletion := res.Configs[0]
	if deletion.Name != config.CordonKey || deletion.Op != kmsg.IncrementalAlterConfigOpDelete {
		return res, false
	}
	id, err := strconv.ParseInt(res.ResourceName, 10, 32)
	if err != nil {
		return res, false
	}
	if b := image.Broker(int32(id)); b != nil && !b.Fenced {
		return res, false
	}
	stored := image.Config(metadata.BrokerConfig, res.ResourceName)
	res.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{deletion}
	for _, name := range sortedKeys(stored) {
		if strings.HasPrefix(name, config.CordonMarkPrefix) {
			deletion.Name = name
			res.Configs = append(res.Configs, deletion)
		}
	}
	// `gregor decommission` writes "*" only if the operator had not cordoned any directory.
	cordon, isCordoned := stored[config.CordonKey]
	hasMarks := len(res.Configs) > 1
	return res, !isCordoned || cordon == "*" && hasMarks
}
