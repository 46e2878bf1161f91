package topology

import (
	"fmt"
	"slices"
	"strings"
)

// Status is a condition of a group that heartbeat responses report to its members. The texts are
// Kafka's.
type Status struct {
	Code   int8
	Detail string
}

// The status codes in a StreamsGroupHeartbeat response.
const (
	StaleTopology int8 = iota
	MissingSourceTopics
	IncorrectlyPartitioned
	MissingInternalTopics
	Shutdown
	AssignmentDelayed
	MissingClientTags
)

// Invalid is the error for a topology that can never run, regardless of which topics exist.
type Invalid string

func (e Invalid) Error() string { return string(e) }

// summary formats topic names for a status message. It lists the first three in sorted order, and
// counts the rest.
func summary(names []string) string {
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > 3 {
		return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:3], ", "), len(names)-3)
	}
	return strings.Join(names, ", ")
}
