package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// maxEntriesInLoop limits the size of a response that is encoded on a coordinator's event loop. It
// counts the response's groups, members, partitions and transactions.
const maxEntriesInLoop = 500

// outsideLoopIfLarge wraps a reply callback so that it runs on a worker if the response is large.
// Normally the callback runs on the coordinator's event loop, where authorizing and encoding a
// large response would delay all other groups.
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
