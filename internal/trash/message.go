package trash

import (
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

func tagOf(tags *kmsg.Tags, wanted uint32) (value []byte, found bool) {
	tags.Each(func(tag uint32, b []byte) {
		if tag == wanted {
			value, found = b, true
		}
	})
	return value, found
}

// AsksForList reports whether a request is one of [List].
func AsksForList(req *kmsg.DescribeClusterRequest) bool {
	_, found := tagOf(&req.UnknownTags, trashTag)
	return found
}

// RestoreOf returns the id of the deleted topic that a new one is to continue, and whether there is one.
func RestoreOf(t *kmsg.CreateTopicsRequestTopic) (id metadata.UUID, found bool) {
	value, found := tagOf(&t.UnknownTags, trashTag)
	copy(id[:], value)
	return id, found
}

// AcceptsLoss reports whether a restore has Request.AcceptLoss.
func AcceptsLoss(t *kmsg.CreateTopicsRequestTopic) bool {
	_, found := tagOf(&t.UnknownTags, acceptLossTag)
	return found
}

// EndsWait reports whether a restore has Request.EndWait.
func EndsWait(t *kmsg.CreateTopicsRequestTopic) bool {
	_, found := tagOf(&t.UnknownTags, endWaitTag)
	return found && AcceptsLoss(t)
}

// IsPurge reports whether a deletion is one of [Empty].
func IsPurge(t *kmsg.DeleteTopicsRequestTopic) bool {
	_, found := tagOf(&t.UnknownTags, trashTag)
	return found
}
