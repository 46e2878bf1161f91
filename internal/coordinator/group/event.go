package group

import "github.com/twmb/franz-go/pkg/kmsg"

// Event is an input to the group coordinator's state machine: either a client's request or an
// internal notification.
type Event struct {
	Caller  Caller
	Request kmsg.Request
	// Group repeats the id in a Request that is about exactly one group, and whose response does
	// not name it.
	Group string
	// NewMemberID is used for a JoinGroup request that has no member id. The caller generates it,
	// because it is random and the machine must be deterministic.
	NewMemberID string
	// Guard proves that the transaction coordinator has verified the transaction of a
	// TxnOffsetCommit (KIP-890). It is passed to coordinator.Log.AppendTransactional.
	Guard uint64
	// DeletedTopics lists topics whose committed offsets must be deleted. This field and the fields
	// below it are ignored unless Request is nil.
	DeletedTopics []string
	// Finished carries the result of requests to other nodes, which the broker has sent on behalf
	// of the state machine.
	Finished *Work
	// Result is the result of a background computation that Machine.startJob has started.
	Result outcome
	// Summarize asks for a Summary of each group.
	Summarize bool
}
