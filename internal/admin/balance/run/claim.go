package run

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/internal/protocol/request"
)

// Only one run of the balancer may move replicas at a time, but Kafka's APIs offer no lock. So the
// lock is built from cluster-wide settings:
//
//  1. Each run asks for the lock by writing a setting, called its claim.
//  2. Claims are sorted by generation number and run id. The first claim holds the lock.
//  3. On every poll, the holder deletes the other claims, which makes their runs give up.
//  4. If a waiting run's claim is still there after claimTimeout, that run assumes that the holder
//     has crashed, and deletes the holder's claim.
//
// A holder that was merely slow finds its claim gone on its next poll, and stops. So two runs can
// overlap for one step. This is safe: before a replica move starts, it is recorded in the settings
// and checked against the cluster. The new holder takes over all recorded moves.

const (
	claimTimeout = 5 * time.Second
	claimPoll    = 250 * time.Millisecond
	// catchUpTimeout is how long to wait for a changed setting to reach a broker.
	catchUpTimeout = 10 * time.Second
)

var errBehind = errors.New("the broker is behind the controller")

// marker reads and writes the cluster-wide settings in which one run of the balancer stores its
// state. These settings are called marks.
type marker struct {
	client Client
	claim  claim
	// stamp numbers the balancer's writes to the cluster-wide settings. Each write stores its
	// number in an extra setting. A broker that reports the current number has therefore applied
	// the latest write.
	stamp stamp
	// stale names the settings that hold the stamps of earlier writes. The next write deletes them.
	stale []string
	// off is set if the user may not change cluster-wide settings. The run then stores no state, so
	// it does not lock out other runs, and other processes cannot resume or cancel its moves.
	off bool
}

func newMarker(client Client, role role) *marker {
	id := fmt.Sprintf("%016x", rand.Uint64())
	return &marker{client: client, claim: claim{id: id, role: role}, stamp: stamp{id: id}}
}

func (k *marker) read(ctx context.Context) (*marks, error) {
	if k.off {
		return &marks{}, nil
	}
	found, err := k.client.brokerSettings(ctx, allBrokers)
	return parseMarks(found.shared), err
}

// write applies edits to the cluster-wide settings, and waits until the broker that this run reads
// from has applied them. To detect that, it adds a uniquely numbered setting (a stamp), and polls
// until the broker returns it.
//
// Brokers apply metadata in order, so that broker has then seen every change committed before the
// call. A write without edits therefore ensures that the next read is current.
func (k *marker) write(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return sleep(ctx, time.Second)
	}
	edits = append(slices.Clone(edits), deleteMarks(k.stale)...)
	k.stamp.count++
	// Schedule the new stamp for deletion by the next write. Do so before sending the request,
	// because even a failed request may have stored the stamp.
	k.stale = append(k.stale, k.stamp.name())
	err := k.client.editBroker(ctx, allBrokers, append(edits, setMark(k.stamp.name())))
	if err != nil {
		return err
	}
	k.stale = []string{k.stamp.name()}
	return k.await(ctx, AnyBroker, catchUpTimeout, func(m *marks) bool { return slices.Contains(m.stamps, k.stamp) })
}

// deleteMarks returns the config edits that delete the named settings.
func deleteMarks(names []string) (edits []request.ConfigEdit) {
	for _, name := range names {
		edits = append(edits, request.DeleteConfig(name))
	}
	return edits
}

// await polls one broker's view of the balancer's state until isMet returns true, or the timeout
// expires.
func (k *marker) await(ctx context.Context, broker int32, timeout time.Duration, isMet func(*marks) bool) error {
	return request.Retry(ctx, timeout, func() error {
		found, err := k.client.brokerSettings(ctx, broker)
		if err == nil && !isMet(parseMarks(found.shared)) {
			return request.Transient(errBehind)
		}
		return err
	})
}

// acquire takes the lock that lets this run of the balancer move replicas. It reports whether it
// took the lock from a run that may still be alive. The caller passes the balancer's state, as last
// read from the cluster-wide settings.
func (k *marker) acquire(ctx context.Context, seen *marks) (displaced bool, err error) {
	var edits []request.ConfigEdit
	for _, other := range seen.claims {
		k.claim.generation = max(k.claim.generation, other.generation+1)
		if k.claim.displaces(other) {
			edits = append(edits, request.DeleteConfig(other.name()))
		}
	}
	displaced = len(edits) > 0
	err = request.Retry(ctx, retryTimeout, func() error { return k.write(ctx, append(edits, setMark(k.claim.name()))...) })
	if err != nil {
		return false, err
	}
	deadline := time.Now().Add(claimTimeout)
	for {
		var now *marks
		err := request.Retry(ctx, retryTimeout, func() error {
			now, err = k.read(ctx)
			return err
		})
		if err != nil {
			return false, err
		}
		place := slices.Index(now.claims, k.claim)
		if place < 0 {
			return false, ErrBusy
		}
		if place == 0 || k.claim.role == cancelling || time.Now().After(deadline) {
			// Each run of the balancer keeps a write counter (a stamp) in the cluster-wide
			// settings. Delete the stamps of dead runs. Take them from the latest read of the
			// settings (now.stamps), because the last write of a killed run may have arrived late.
			isAlive := func(s stamp) bool {
				return slices.ContainsFunc(now.claims[place:], func(c claim) bool { return c.id == s.id })
			}
			return displaced, k.removeOldClaims(ctx, slices.DeleteFunc(now.stamps, isAlive), now.claims[:place])
		}
		err = sleep(ctx, claimPoll)
		if err != nil {
			return false, err
		}
	}
}

// removeOldClaims deletes the locks (claims) and write counters (stamps) that earlier runs of the
// balancer have left in the cluster-wide settings.
func (k *marker) removeOldClaims(ctx context.Context, stamps []stamp, claims []claim) error {
	var edits []request.ConfigEdit
	for _, s := range stamps {
		edits = append(edits, request.DeleteConfig(s.name()))
	}
	for _, c := range claims {
		edits = append(edits, request.DeleteConfig(c.name()))
	}
	if len(edits) == 0 {
		return nil
	}
	return request.Retry(ctx, retryTimeout, func() error { return k.write(ctx, edits...) })
}

// hold checks that this run of the balancer still holds the lock for moving replicas. It returns
// ErrBusy if another run has the lock, and ErrCancelled if this run was cancelled.
//
// If other runs are waiting for the lock, hold deletes their claims, so that they give up. It
// returns the balancer's state, as read from the cluster-wide settings.
func (k *marker) hold(ctx context.Context) (*marks, error) {
	m, err := k.read(ctx)
	if err != nil || k.off {
		return m, err
	}
	if !slices.Contains(m.claims, k.claim) {
		// This run of the balancer seems to have lost the lock, but the broker that answered may
		// just have stale metadata. Calling k.write without edits waits until that broker has
		// caught up. Then read again.
		err = k.write(ctx)
		if err != nil {
			return nil, err
		}
		m, err = k.read(ctx)
		if err != nil {
			return nil, err
		}
	}
	if len(m.claims) == 0 || m.claims[0].role == cancelling {
		return nil, ErrCancelled
	}
	if m.claims[0] != k.claim {
		return nil, ErrBusy
	}
	var refusals []request.ConfigEdit
	for _, later := range m.claims[1:] {
		if later.role == cancelling {
			return nil, ErrCancelled
		}
		refusals = append(refusals, request.DeleteConfig(later.name()))
	}
	return m, k.client.editBroker(ctx, allBrokers, refusals)
}

// release gives up the balancer's lock, which lets only one run at a time move replicas. The lock
// is stored in cluster-wide broker settings, so release deletes those settings. The given edits are
// sent in the same request.
func (k *marker) release(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return nil
	}
	return k.client.editBroker(ctx, allBrokers,
		slices.Concat(edits, deleteMarks(k.stale), []request.ConfigEdit{request.DeleteConfig(k.claim.name())}))
}

// awaitRelease waits briefly until the brokers' metadata shows that this run has released the
// balancer's lock. The next command then does not find the lock still held.
func (k *marker) awaitRelease(ctx context.Context, brokers []int32) {
	if k.off {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	isReleased := func(m *marks) bool { return !slices.Contains(m.claims, k.claim) }
	ask := func(broker int32) (struct{}, error) { return struct{}{}, k.await(ctx, broker, time.Second, isReleased) }
	askEach(brokers, ask, func(int32, struct{}, error) {})
}
