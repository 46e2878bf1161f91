package up

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"gregor/internal/cli/apply"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// applyFile makes the cluster match --file. ids has the node id of each address in brokers. An
// interruption is no error.
func (s *start) applyFile(ctx context.Context, brokers []string, ids []int32, props map[string]string, say func(string)) error {
	if s.described == nil {
		return nil
	}
	bootstrap := strings.Join(brokers, ",")
	cl, err := client.New(tool.IO{Err: io.Discard}, bootstrap, props)
	if err != nil {
		return err
	}
	defer client.Close(cl)
	defer client.EndWith(ctx, cl)()
	// Ask the brokers where they listen. They may advertise an address that only containers reach.
	seeds := cl.SeedBrokers()
	cluster := func(id int32) kmsg.Requestor { return seeds[max(slices.Index(ids, id), 0)] }
	outcome, err := s.described.ApplyAtStart(ctx, cluster, apply.TryLogin(bootstrap, props), s.dir)
	if ctx.Err() != nil {
		return nil
	}
	for _, line := range outcome.Made {
		say(line)
	}
	if err != nil {
		return err
	}
	say(outcome.Summary)
	return errors.Join(outcome.Refused, outcome.Waiting)
}
