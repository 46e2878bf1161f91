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

// warnOfUnknownResults adds a warning to the plan for each partition in which an unclean election
// may abort transactions. This affects a deleted topic that was restored from the trash. Its
// partitions may still be waiting to learn whether their open transactions were committed, and an
// unclean election ends that wait.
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
