package recovery

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// to returns a requestor for the broker at addr.
func (ask Ask) to(addr string) request.Func {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) { return ask(ctx, addr, req) }
}

// warnOfUnknownResults warns of transactions that an unclean election may abort. When a deleted
// topic is restored from the trash, its partitions wait to learn whether their open transactions
// were committed. An unclean election does not wait for that.
func warnOfUnknownResults(ctx context.Context, plan *Plan, broker kmsg.Requestor, partitions []*leaderless) {
	topics, err := trash.ListWithRestored(ctx, broker)
	if err != nil && !errors.Is(err, trash.ErrUnsupported) {
		add(&plan.Losses,
			"If a partition comes back from the trash: its transactions whose result is unknown. The trash cannot be listed: %v", err)
	}
	for _, t := range topics {
		for _, p := range partitions {
			if t.Restored && t.Name == p.Topic && slices.Contains(t.Undecided, p.Partition) {
				add(&plan.Losses,
					"%s: its open transactions whose result is unknown. They may be aborted, and then only read_uncommitted shows the records of one that was committed.",
					p)
			}
		}
	}
}
