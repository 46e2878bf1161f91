package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// maxEntriesInLoop is the largest number of entries for which a response is encoded on a
// coordinator's event loop.
const maxEntriesInLoop = 500

// outsideLoopIfLarge wraps reply so that a large response is sent from a worker. A coordinator runs
// callbacks on its event loop, and replying authorizes and encodes every entry, which would delay
// all other groups.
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
