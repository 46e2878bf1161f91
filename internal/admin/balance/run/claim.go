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

// Kafka's APIs have no lock, so runs agree through marks. Each writes a claim, and the first claim in the order of generation and id
// holds the cluster. The holder removes all later claims at each look, which tells their runs to give up. A later run whose claim is
// still there after claimPatience takes the holder for crashed, and removes its claim. If the holder was only slow, it finds its
// claim gone at its next look, and stops before it starts anything else. For that one step two runs may act together. That is
// harmless, because each move is marked and checked against the cluster before it starts, and the holder adopts all marked moves.

const (
	claimPatience = 5 * time.Second
	claimPoll     = 250 * time.Millisecond
	// catchUpPatience is how long a broker may take to learn of a change.
	catchUpPatience = 10 * time.Second
)

var errBehind = errors.New("the broker is behind the controller")

// marker reads and writes the marks for one run.
type marker struct {
	client Client
	claim  claim
	stamp  stamp    // the last one that was sent
	stale  []string // earlier stamps that may be in the cluster
	// off says that the user may not write marks. Then a run has no claim, and knows its moves only while it lasts.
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

// write edits the settings of all brokers, and waits until the broker that answers our questions shows that. Brokers apply the
// controller's changes in order, so that broker then knows all that had happened before the call.
func (k *marker) write(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return sleep(ctx, time.Second)
	}
	edits = append(slices.Clone(edits), k.removeStamps()...)
	k.stamp.count++
	k.stale = append(k.stale, k.stamp.name())
	err := k.client.editBroker(ctx, allBrokers, append(edits, setMark(k.stamp.name())))
	if err != nil {
		return err
	}
	k.stale = []string{k.stamp.name()}
	return k.await(ctx, AnyBroker, catchUpPatience, func(m *marks) bool { return slices.Contains(m.stamps, k.stamp) })
}

func (k *marker) removeStamps() []request.ConfigEdit {
	var edits []request.ConfigEdit
	for _, name := range k.stale {
		edits = append(edits, request.DeleteConfig(name))
	}
	return edits
}

// await waits until a broker shows marks that meet a condition.
func (k *marker) await(ctx context.Context, broker int32, patience time.Duration, isMet func(*marks) bool) error {
	return request.Retry(ctx, patience, func() error {
		found, err := k.client.brokerSettings(ctx, broker)
		if err == nil && !isMet(parseMarks(found.shared)) {
			return request.Transient(errBehind)
		}
		return err
	})
}

// acquire claims the cluster. seen are the marks before that. It reports whether it has displaced a run that may be alive.
func (k *marker) acquire(ctx context.Context, seen *marks) (displaced bool, err error) {
	var edits []request.ConfigEdit
	for _, other := range seen.claims {
		k.claim.generation = max(k.claim.generation, other.generation+1)
		if k.claim.displaces(other) {
			edits = append(edits, request.DeleteConfig(other.name()))
		}
	}
	displaced = len(edits) > 0
	err = request.Retry(ctx, lookPatience, func() error { return k.write(ctx, append(edits, setMark(k.claim.name()))...) })
	if err != nil {
		return false, err
	}
	deadline := time.Now().Add(claimPatience)
	for {
		var now *marks
		err := request.Retry(ctx, lookPatience, func() error {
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
			// The last write of a run that was killed may have arrived after the marks were seen.
			isAlive := func(s stamp) bool {
				return slices.ContainsFunc(now.claims[place:], func(c claim) bool { return c.id == s.id })
			}
			return displaced, k.removeRemains(ctx, slices.DeleteFunc(now.stamps, isAlive), now.claims[:place])
		}
		err = sleep(ctx, claimPoll)
		if err != nil {
			return false, err
		}
	}
}

// removeRemains removes the stamps and claims of earlier runs.
func (k *marker) removeRemains(ctx context.Context, stamps []stamp, claims []claim) error {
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
	return request.Retry(ctx, lookPatience, func() error { return k.write(ctx, edits...) })
}

// hold returns the marks if the run still holds the cluster, and refuses later runs. Otherwise it returns ErrBusy if another run has
// taken over, or ErrCancelled.
func (k *marker) hold(ctx context.Context) (*marks, error) {
	m, err := k.read(ctx)
	if err != nil || k.off {
		return m, err
	}
	if !slices.Contains(m.claims, k.claim) {
		// Another broker may have answered, which is behind.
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

// release gives up the claim, together with other edits.
func (k *marker) release(ctx context.Context, edits ...request.ConfigEdit) error {
	if k.off {
		return nil
	}
	return k.client.editBroker(ctx, allBrokers, slices.Concat(edits, k.removeStamps(), []request.ConfigEdit{request.DeleteConfig(k.claim.name())}))
}

// awaitRelease gives the brokers a moment to learn of the release, so that whoever asks one of them next finds the end of the run.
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
