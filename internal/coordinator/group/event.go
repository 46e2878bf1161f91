package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

// Event is an event for the state machine of one partition.
type Event struct {
	Caller  Caller
	Request kmsg.Request
	// NewMemberID is the id for a JoinGroup request without one. It is random, so it must come from outside.
	NewMemberID string
	// Guard belongs to a TxnOffsetCommit, see coordinator.Log.
	Guard uint64
	// DeletedTopics are topics whose offsets must be deleted. Request is nil then.
	DeletedTopics []string
	// Trashed has the ids of those of them that went to the trash.
	Trashed map[string]metadata.UUID
	// Finished is work that has been done. Request is nil then.
	Finished *Work
	// Result is the result of a job. Request is nil then.
	Result outcome
	// Summarize asks for a Summary of each group. Request is nil then.
	Summarize bool
}
