package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// ownCommitTag is a private tagged field of a group in OffsetFetch, and is always empty. In the
// response it says that a client of this cluster has committed an offset of the group for a topic
// that a mirror copies. Such an offset otherwise looks like one that the mirror has copied.
const ownCommitTag = 26611

// AskForOwnCommit asks whether a group has such a commit.
func AskForOwnCommit(group *kmsg.OffsetFetchRequestGroup) { group.UnknownTags.Set(ownCommitTag, nil) }

// AsksForOwnCommit reports whether [AskForOwnCommit] was called for a group.
func AsksForOwnCommit(group *kmsg.OffsetFetchRequestGroup) bool {
	return tagged.Has(&group.UnknownTags, ownCommitTag)
}

// SetOwnCommit answers that the group has such a commit.
func SetOwnCommit(group *kmsg.OffsetFetchResponseGroup) { group.UnknownTags.Set(ownCommitTag, nil) }

// HasOwnCommit reads that answer.
func HasOwnCommit(group *kmsg.OffsetFetchResponseGroup) bool {
	return tagged.Has(&group.UnknownTags, ownCommitTag)
}
