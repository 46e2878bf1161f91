package broker

import (
	"strconv"
	"strings"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	cordonKey = "cordoned.log.dirs"
	// cordonMarkPrefix begins the settings by which gregor decommission tells its cordon from the operator's.
	cordonMarkPrefix = "decommission.cordon."
)

// asCordonRemoval returns the changes for the controller if res only deletes the cordon of a broker that does not serve, and
// gregor decommission has set all of that cordon. They also delete its marks, whose names a client cannot learn by then.
//
// Kafka's brokers refuse every change for another broker. This exception lets the command clean up without access to the
// controllers' listener. It must not grow: a fenced broker may be alive, and then needs its other settings, such as key stores.
func asCordonRemoval(image *metadata.Image, res kmsg.IncrementalAlterConfigsRequestResource) (kmsg.IncrementalAlterConfigsRequestResource, bool) {
	if res.ResourceType != kmsg.ConfigResourceTypeBroker || len(res.Configs) != 1 {
		return res, false
	}
	deletion := res.Configs[0]
	if deletion.Name != cordonKey || deletion.Op != kmsg.IncrementalAlterConfigOpDelete {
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
		if strings.HasPrefix(name, cordonMarkPrefix) {
			deletion.Name = name
			res.Configs = append(res.Configs, deletion)
		}
	}
	// The command writes * only if the operator has cordoned nothing.
	cordon, isCordoned := stored[cordonKey]
	hasMarks := len(res.Configs) > 1
	return res, !isCordoned || cordon == "*" && hasMarks
}
