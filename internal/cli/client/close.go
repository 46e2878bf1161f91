package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Some calls of the client library ignore the context that is passed to them. A request waits for
// the responses to earlier requests on its connection, and Close waits for a pending JoinGroup or
// LeaveGroup. Only cancelling the client's own context interrupts all calls, so each client of this
// package gets a cancellable context.

// CloseTimeout is how long an exiting tool waits for the brokers while it sends its last records,
// commits, and leaves its group.
const CloseTimeout = 3 * time.Second

// abortKey is the context key for the function that cancels a client's context.
type abortKey struct{}

// abortable returns an option that gives a client a cancellable context, so that [abort] can
// interrupt all of the client's calls.
func abortable() kgo.Opt {
	ctx, cancel := context.WithCancel(context.Background())
	return kgo.WithContext(context.WithValue(ctx, abortKey{}, cancel))
}

// abort makes all present and future calls of a client fail. The client must still be closed.
func abort(cl *kgo.Client) {
	if cancel, ok := cl.Context().Value(abortKey{}).(context.CancelFunc); ok {
		cancel()
	}
}

// WithGrace returns a context for a tool's final requests. The new context ends CloseTimeout after
// ctx does. At that point the client is aborted: all its calls fail, even those made with another
// context. Calling stop prevents the abort.
func WithGrace(ctx context.Context, cl *kgo.Client) (_ context.Context, stop func()) {
	return abortAfter(ctx, cl, CloseTimeout)
}

// Closing is like WithGrace, but starts the grace period immediately.
func Closing(cl *kgo.Client) (_ context.Context, stop func()) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return WithGrace(ended, cl)
}

// EndWith makes every call of a client fail once ctx has ended. Unlike WithGrace, it leaves no time
// for final requests.
func EndWith(ctx context.Context, cl *kgo.Client) (stop func()) {
	// The delay gives calls time to notice the end of ctx themselves, which yields more specific
	// errors.
	const delay = 250 * time.Millisecond
	_, stop = abortAfter(ctx, cl, delay)
	return stop
}

func abortAfter(ctx context.Context, cl *kgo.Client, delay time.Duration) (_ context.Context, stop func()) {
	later, cancel := clock.WithGrace(ctx, delay)
	unwatch := context.AfterFunc(later, func() { abort(cl) })
	return later, func() {
		unwatch()
		cancel()
	}
}

// Close leaves a consumer's group and closes the client, within CloseTimeout. The client's own
// Close has no time limit.
func Close(cl *kgo.Client) {
	if !hasAnswered(cl) {
		abort(cl)
	}
	ctx, stop := Closing(cl)
	defer stop()
	leave := time.AfterFunc(CloseTimeout/3, func() { leaveDuringRebalance(ctx, cl) })
	defer leave.Stop()
	cl.CloseAllowingRebalance()
}

// leaveDuringRebalance sends LeaveGroup for a client that is closing while its classic group
// rebalances. The client library would leave only after the rebalance, which can take minutes. If
// the tool exited without leaving, the group would still assign partitions to the dead member.
// Nothing is sent for a static member, which must stay in the group.
func leaveDuringRebalance(ctx context.Context, cl *kgo.Client) {
	member, _ := cl.GroupMetadata()
	instance, _ := cl.OptValue(kgo.InstanceID).(string)
	if member == "" || instance != "" {
		return
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, _ = cl.OptValue(kgo.ConsumerGroup).(string)
	req.MemberID = member
	req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: member}}
	_, _ = req.RequestWith(ctx, cl) // On failure the member's session times out instead.
}

// WarnNotCommitted warns that a consumer's final offset commit has failed.
func WarnNotCommitted(io tool.IO, err error) {
	cause := tool.KafkaMessage(err, nil)
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		cause = fmt.Sprintf("the brokers did not answer within %v. The group may get the last records again.", CloseTimeout)
	}
	fmt.Fprintf(io.Err, "WARN Offsets could not be committed: %s\n", cause)
}

// hasAnswered reports whether the client has ever got metadata from a broker.
func hasAnswered(cl *kgo.Client) bool { return len(cl.DiscoveredBrokers()) > 0 }
