package trash

import (
	"gregor/internal/base/tagged"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// trashTag asks for the list in DescribeCluster, whose response has it as JSON. In a topic of CreateTopics it has the id of the topic
	// to restore. In a topic of DeleteTopics it says that the topic is one of the trash.
	trashTag = 26520
	// These are in a topic of CreateTopics.
	acceptLossTag = 26521
	endWaitTag    = 26522
)

// AsksForList reports whether a request is one of [List].
func AsksForList(req *kmsg.DescribeClusterRequest) bool {
	return tagged.Has(&req.UnknownTags, trashTag)
}

// RestoreOf returns the id of the deleted topic that a new one is to continue, and whether there is one.
func RestoreOf(t *kmsg.CreateTopicsRequestTopic) (id metadata.UUID, found bool) {
	value, found := tagged.Value(&t.UnknownTags, trashTag)
	copy(id[:], value)
	return id, found
}

// AcceptsLoss reports whether a restore has Request.AcceptLoss.
func AcceptsLoss(t *kmsg.CreateTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, acceptLossTag)
}

// EndsWait reports whether a restore has Request.EndWait.
func EndsWait(t *kmsg.CreateTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, endWaitTag) && AcceptsLoss(t)
}

// IsPurge reports whether a deletion is one of [Empty].
func IsPurge(t *kmsg.DeleteTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, trashTag)
}
