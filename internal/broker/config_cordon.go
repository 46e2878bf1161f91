package broker

import (
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// asCordonRemoval recognizes the cleanup request of `gregor decommission`. That command sets
// cordoned.log.dirs on a broker, and deletes the setting after the broker has stopped. The result
// is true if all of these hold:
//   - res does nothing but delete cordoned.log.dirs.
//   - The broker is fenced or unregistered.
//   - All directories in the setting were cordoned by the command, and none by the operator.
//
// The command keeps its own notes in further settings of the broker. The returned resource deletes
// these too, because a client cannot list them once the broker is down.
//
// As in Kafka, a broker normally refuses to change another broker's settings. The cleanup request
// is exempt, so that the command needs no access to a controller listener. Do not exempt other
// changes: a fenced broker may still be alive, and need settings such as its key stores.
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
	// Deleting the setting must not undo a cordon of the operator. If the value is "*" and `gregor
	// decommission` has left its notes, the operator has cordoned nothing: the command writes "*"
	// only in that case.
	cordon, isCordoned := stored[config.CordonKey]
	hasMarks := len(res.Configs) > 1
	return res, !isCordoned || cordon == "*" && hasMarks
}
