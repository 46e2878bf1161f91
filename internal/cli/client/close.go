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

// A context does not end every call of the client library. A request waits for the answers to earlier requests on its connection,
// and Close waits for a join or a leave of the group. Only the end of the client's own context ends them all, so each client of this
// package has one.

// CloseTimeout is how long a tool that ends waits for the brokers: to send its last records, to commit, and to leave its group.
const CloseTimeout = 3 * time.Second

// abortKey is the key under which a client's context has the function that cancels it.
type abortKey struct{}

// abortable is the option that lets abort end a client.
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

// WithGrace returns the context for a tool's last requests, which ends CloseTimeout after ctx. At that time every call of the client
// fails, whichever context it has. After stop, the end of ctx no longer affects the client.
func WithGrace(ctx context.Context, cl *kgo.Client) (_ context.Context, stop func()) {
	return abortAfter(ctx, cl, CloseTimeout)
}

// Closing is WithGrace for a tool that ends now.
func Closing(cl *kgo.Client) (_ context.Context, stop func()) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return WithGrace(ended, cl)
}

// EndWith makes every call of a client fail when ctx has ended. It is for a tool that has nothing to clean up.
func EndWith(ctx context.Context, cl *kgo.Client) (stop func()) {
	const delay = 250 * time.Millisecond // most calls notice the end of ctx by themselves, and their error says more
	_, stop = abortAfter(ctx, cl, delay)
	return stop
}

func abortAfter(ctx context.Context, cl *kgo.Client, delay time.Duration) (_ context.Context, stop func()) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	unwatch := context.AfterFunc(ctx, func() {
		if clock.Sleep(later, delay) {
			cancel()
			abort(cl)
		}
	})
	return later, func() {
		unwatch()
		cancel()
	}
}

// Close leaves a consumer's group and closes the client, within CloseTimeout. The client's own Close has no time limit.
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

// leaveDuringRebalance takes a closing member out of a classic group. The library does that only after the rebalance, which may wait
// minutes for another member. If the tool just ended, the group would assign partitions to it. A static member must not leave.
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
	_, _ = req.RequestWith(ctx, cl) // otherwise the session times out
}

// WarnNotCommitted reports that the commit of a consumer that ends has failed.
func WarnNotCommitted(io tool.IO, err error) {
	cause := tool.KafkaMessage(err, nil)
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		cause = fmt.Sprintf("the brokers did not answer within %v. The group may get the last records again.", CloseTimeout)
	}
	fmt.Fprintf(io.Err, "WARN Offsets could not be committed: %s\n", cause)
}

// hasAnswered reports whether the client has ever got metadata from a broker.
func hasAnswered(cl *kgo.Client) bool { return len(cl.DiscoveredBrokers()) > 0 }
