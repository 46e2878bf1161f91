package peer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// anyOrderTag is an empty tagged field of an ApiVersions request. It says that the sender matches
// later responses by their correlation id. The peer need not confirm the field: Apache Kafka
// ignores it and answers in order, which is one of the orders that the sender accepts.
const anyOrderTag = 26590

// AcceptsAnyOrder reports whether a node has opened its connection with [Options.AnyOrder].
func AcceptsAnyOrder(req *kmsg.ApiVersionsRequest) bool {
	return req.ClientSoftwareName == SoftwareName && tagged.Has(&req.UnknownTags, anyOrderTag)
}

// findPending returns the index in c.pending of the request to which a response belongs. It returns
// false if the peer must not send that response now. The caller holds mu.
func (c *Conn) findPending(id int32) (int, bool) {
	// Ids grow by one, and wrap around. Their difference is right even then.
	i, found := slices.BinarySearchFunc(c.pending, id, func(p pending, id int32) int { return int(p.id - id) })
	return i, found && (i == 0 || c.o.AnyOrder)
}
