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

// Kafka's APIs offer no lock, so runs exclude each other with claim marks. Each run writes a claim,
// and the first claim by generation and id holds the cluster. On every poll the holder deletes all
// later claims, which makes their runs give up. If a later run's claim survives for claimTimeout,
// that run assumes that the holder has crashed, and deletes the holder's claim.
//
// A holder that was merely slow finds its claim gone on its next poll, and stops. So two runs can
// overlap for one step. This is safe because every move is marked and checked against the cluster
// before it starts, and the new holder adopts all marked moves.

const (
	claimTimeout = 5 * time.Second
	claimPoll    = 250 * time.Millisecond
	// catchUpTimeout is how long a broker may take to learn of a change.
	catchUpTimeout = 10 * time.Second
)

var errBehind = errors.New("the broker is behind the controller")

// marker reads and writes the marks of one run: the cluster-wide settings that store its state.
type marker struct {
	client Client
	claim  claim
	// stamp is the numbered setting sent with the latest write. A broker that shows it has applied
	// that write.
	stamp stamp
	stale []string // stale names the stamp settings of earlier writes, for the next write to delete.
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

// write applies edits to the cluster-wide settings together with a new stamp (a uniquely numbered
// setting), and waits until AnyBroker shows the stamp. Brokers apply metadata in order, so that
// broker has then seen every change committed before the call. Without edits, write serves as a
// read barrier.
func (k *marker) write(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return sleep(ctx, time.Second)
	}
	edits = append(slices.Clone(edits), deleteMarks(k.stale)...)
	k.stamp.count++
	// Remember the stamp before sending it, because a request that fails may still take effect.
	k.stale = append(k.stale, k.stamp.name())
	err := k.client.editBroker(ctx, allBrokers, append(edits, setMark(k.stamp.name())))
	if err != nil {
		return err
	}
	k.stale = []string{k.stamp.name()}
	return k.await(ctx, AnyBroker, catchUpTimeout, func(m *marks) bool { return slices.Contains(m.stamps, k.stamp) })
}

// deleteMarks returns the edits that delete the named marks.
func deleteMarks(names []string) (edits []request.ConfigEdit) {
	for _, name := range names {
		edits = append(edits, request.DeleteConfig(name))
	}
	return edits
}

// await polls the run state stored in the cluster-wide settings, as one broker sees it, until isMet
// returns true.
func (k *marker) await(ctx context.Context, broker int32, timeout time.Duration, isMet func(*marks) bool) error {
	return request.Retry(ctx, timeout, func() error {
		found, err := k.client.brokerSettings(ctx, broker)
		if err == nil && !isMet(parseMarks(found.shared)) {
			return request.Transient(errBehind)
		}
		return err
	})
}

// acquire obtains the exclusive right to move replicas in the cluster. seen is the stored state of
// all runs, read before the call. acquire reports whether it displaced a run that may still be
// alive.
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
			// Use the settings just read to find the stamps that dead runs have left. The argument
			// seen may be outdated, because a killed run's last write can arrive late.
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

// removeOldClaims deletes the settings with which earlier runs locked the cluster (claims) and
// numbered their writes (stamps).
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

// hold checks that this run still has the exclusive right to move replicas, deletes the competing
// claims of later runs, and returns the stored state of all runs. It returns ErrBusy if another run
// has taken over, and ErrCancelled if the run was cancelled.
func (k *marker) hold(ctx context.Context) (*marks, error) {
	m, err := k.read(ctx)
	if err != nil || k.off {
		return m, err
	}
	if !slices.Contains(m.claims, k.claim) {
		// The response may have come from a broker with stale metadata. Read again after a barrier.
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

// release unlocks the cluster by deleting the run's claim and stamp settings. It applies edits in
// the same request.
func (k *marker) release(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return nil
	}
	return k.client.editBroker(ctx, allBrokers,
		slices.Concat(edits, deleteMarks(k.stale), []request.ConfigEdit{request.DeleteConfig(k.claim.name())}))
}

// awaitRelease waits briefly until the brokers have applied the release, so that the next command
// sees that the run has ended.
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
