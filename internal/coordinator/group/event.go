package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// Event is an event for the state machine of one partition.
type Event struct {
	Caller  Caller
	Request kmsg.Request
	// NewMemberID is used for a JoinGroup request that has no member id. The caller generates it,
	// because it is random and the machine must be deterministic.
	NewMemberID string
	// Guard is the verification token of a TxnOffsetCommit. See
	// coordinator.Log.AppendTransactional.
	Guard uint64
	// DeletedTopics lists topics whose committed offsets must be deleted. This field and the fields
	// below it are ignored unless Request is nil.
	DeletedTopics []string
	// Trashed maps the names in DeletedTopics that can be restored from the trash to their topic
	// ids.
	Trashed map[string]metadata.UUID
	// Finished is work that the state machine has handed to the broker, now with its result. The
	// work consists of requests to other nodes.
	Finished *Work
	// Result is the result of a background computation that Machine.startJob has started.
	Result outcome
	// Summarize asks for a Summary of each group.
	Summarize bool
}
