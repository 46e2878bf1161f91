package trash

import (
	"gregor/internal/base/tagged"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// trashTag is a tagged field with three uses:
	//   - In DescribeCluster, it requests the list of topics in the trash. The response contains
	//     the list as JSON.
	//   - In a topic of CreateTopics, it contains the id of the topic to restore.
	//   - In a topic of DeleteTopics, it requests a purge from the trash.
	trashTag = 26520
	// These tags encode Request.AcceptLoss and Request.EndWait in a topic of CreateTopics.
	acceptLossTag = 26521
	endWaitTag    = 26522
	// requiredNameTag is a tagged field in a topic of DeleteTopics; see [RequireName].
	requiredNameTag = 26523
)

// AsksForList reports whether a request asks for the list of the trash; see [List].
func AsksForList(req *kmsg.DescribeClusterRequest) bool {
	return tagged.Has(&req.UnknownTags, trashTag)
}

// RestoreOf reports whether an entry of CreateTopics is a restore from the trash, and returns the
// id of the topic to restore.
func RestoreOf(t *kmsg.CreateTopicsRequestTopic) (id metadata.UUID, found bool) {
	value, found := tagged.Value(&t.UnknownTags, trashTag)
	copy(id[:], value)
	return id, found
}

// AcceptsLoss reports whether a request to restore a topic from the trash has the AcceptLoss option
// set.
func AcceptsLoss(t *kmsg.CreateTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, acceptLossTag)
}

// EndsWait reports whether t asks to abort the unresolved transactions of a topic that was restored
// from the trash; see [Request.EndWait].
func EndsWait(t *kmsg.CreateTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, endWaitTag) && AcceptsLoss(t)
}

// IsPurge reports whether an entry of DeleteTopics asks to remove a topic from the trash; see
// [Empty].
func IsPurge(t *kmsg.DeleteTopicsRequestTopic) bool {
	return tagged.Has(&t.UnknownTags, trashTag)
}

// RequireName makes a deletion by topic id conditional on the topic still having the given name.
// ACLs go by name, and a topic can be restored from the trash with the same id but a new name. The
// client may have no permission to delete it under that name.
func RequireName(t *kmsg.DeleteTopicsRequestTopic, name string) {
	t.UnknownTags.Set(requiredNameTag, []byte(name))
}

// AllowsName reports whether t may delete a topic with the given name; see [RequireName].
func AllowsName(t *kmsg.DeleteTopicsRequestTopic, name string) bool {
	required, found := tagged.Value(&t.UnknownTags, requiredNameTag)
	return !found || string(required) == name
}
