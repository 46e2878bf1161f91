package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
)

// streamsSoft is the part of groupSoft that only streams groups use.
type streamsSoft struct {
	plan           *topology.Plan
	planFor        inputs // what plan was made from
	delayUntilMs   int64  // no assignment before this time
	shutdownBy     string // the member that asked all to shut down
	creationError  string // why internal topics could not be created
	endpointsEpoch int32
	description    *kmsg.TopologyDescription
	describeMs     int64 // a member was asked for the description; ask no other before this time
}
