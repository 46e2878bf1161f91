package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// maxEntriesInLoop is the size of the largest answer that is finished in the event loop of a coordinator.
const maxEntriesInLoop = 500

// outsideLoopIfLarge wraps the callback of a coordinator. Callbacks run in its event loop, and a reply checks the permission for each
// entry and encodes it. For an answer with many entries that moves to a worker, so that other groups do not wait.
func outsideLoopIfLarge[R kmsg.Response](b *Broker, r *server.Request, reply func(R)) func(R) {
	return func(resp R) {
		if entriesOf(resp) <= maxEntriesInLoop {
			reply(resp)
			return
		}
		if !b.server.Start(func() { reply(resp) }) {
			r.Drop()
		}
	}
}

// entriesOf counts the groups, members, partitions and transactions of an answer.
func entriesOf(answer kmsg.Response) (entries int) {
	switch resp := answer.(type) {
	case *kmsg.ListGroupsResponse:
		return len(resp.Groups)
	case *kmsg.ListTransactionsResponse:
		return len(resp.TransactionStates)
	case *kmsg.DescribeGroupsResponse:
		for i := range resp.Groups {
			entries += 1 + len(resp.Groups[i].Members)
		}
	case *kmsg.OffsetFetchResponse:
		for i := range resp.Groups {
			entries++
			for _, t := range resp.Groups[i].Topics {
				entries += 1 + len(t.Partitions)
			}
		}
	}
	return entries
}
