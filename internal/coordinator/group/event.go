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
	// Guard is the verification token of a TxnOffsetCommit. See
	// coordinator.Log.AppendTransactional.
	Guard uint64
	// DeletedTopics lists topics whose offsets must be deleted. Request must be nil for this field
	// and the following fields to take effect.
	DeletedTopics []string
	// Trashed maps each of DeletedTopics that went to the trash to its topic id.
	Trashed map[string]metadata.UUID
	// Finished reports the result of Work that the machine has handed out.
	Finished *Work
	// Result is the result of a job.
	Result outcome
	// Summarize asks for a Summary of each group.
	Summarize bool
}
