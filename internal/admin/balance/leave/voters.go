package leave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (m *members) voters() []int32 { return m.ids(func(n member) bool { return n.votes }) }

// voterRuns reports whether a voter is known to be running. A voter that is a fenced broker does
// not count, because its process may have just exited.
func (m *members) voterRuns(id int32) bool {
	n := m.nodes[id]
	return id == m.leader || m.fetches(id) && n.serves == n.registered
}

// splitVoters returns the leaving voters, in the order of their removal, and the staying voters.
//
// The order preserves a running majority. Voters that are down go first, which only strengthens the
// majority. After that, each intermediate quorum is the final quorum plus some running voters, so
// it has a running majority if the final quorum does. The active controller goes last, so that only
// one election is needed.
func (m *members) splitVoters(nodes []int32) (leaving, staying []int32) {
	for _, id := range m.voters() {
		if slices.Contains(nodes, id) {
			leaving = append(leaving, id)
		} else {
			staying = append(staying, id)
		}
	}
	rank := func(id int32) int {
		return slices.Index([]bool{!m.voterRuns(id), id != m.leader, true}, true)
	}
	slices.SortStableFunc(leaving, func(a, b int32) int { return cmp.Compare(rank(a), rank(b)) })
	return leaving, staying
}

// checkQuorum returns an error if the given nodes cannot safely be removed from the quorum.
func (m *members) checkQuorum(nodes []int32) error {
	leaving, staying := m.splitVoters(nodes)
	if len(leaving) == 0 {
		return nil
	}
	if len(staying) == 0 {
		return refuse("Without %s the cluster would have no controller. First add another one with kafka-metadata-quorum add-controller.",
			named("node", leaving))
	}
	// With static voters, Apache Kafka reports no directory id even for the leader, and cannot
	// remove voters.
	if m.nodes[m.leader].directory.IsZero() {
		return refuse("The quorum cannot do without %s, because its voters are fixed in controller.quorum.voters. "+
			"First run kafka-features upgrade --feature kraft.version=1, which needs Apache Kafka 4.1 or later.", named("voter", leaving))
	}
	down := slices.DeleteFunc(slices.Clone(staying), m.voterRuns)
	if len(staying)-len(down) <= len(staying)/2 {
		return refuse("Without %s the quorum would have no majority: of the %s that would stay, it lacks %s. "+
			"Start what is down, or decommission that first.", named("node", leaving),
			words.Count(len(staying), "voter"), named("node", down))
	}
	// The first change of the voter set writes all remaining voters to the metadata log, so their
	// directory ids must be known.
	for _, id := range m.voters() {
		if id != leaving[0] && m.nodes[id].directory.IsZero() {
			return refuse(
				"The voters cannot be changed while the active controller has not heard from voter %d. Start it, or first decommission it alone.",
				id)
		}
	}
	return nil
}

// awaitQuorum reads the members and checks them with checkQuorum. It retries briefly before
// refusing, because a newly elected controller has not yet heard from all voters.
func awaitQuorum(ctx context.Context, client run.Client, nodes []int32, t timing) (*members, error) {
	began := time.Now()
	for {
		m, err := awaitMembers(ctx, client, t)
		if err != nil {
			return nil, err
		}
		err = m.checkQuorum(nodes)
		_, staying := m.splitVoters(nodes)
		unheard := slices.ContainsFunc(staying, func(id int32) bool { return m.nodes[id].lastFetchMs <= 0 })
		if err == nil || !unheard || time.Since(began) > silenceMs*time.Millisecond {
			return m, err
		}
		err = t.pause(ctx)
		if err != nil {
			return nil, err
		}
	}
}

// quorumNotes returns warnings about the consequences of removing the given nodes from the quorum.
func (m *members) quorumNotes(nodes []int32) (notes []string) {
	leaving, staying := m.splitVoters(nodes)
	if len(leaving) == 0 {
		return nil
	}
	if len(staying) < 3 {
		notes = append(notes, fmt.Sprintf("With %s the quorum survives no failure. kafka-metadata-quorum add-controller adds one.",
			words.Count(len(staying), "voter")))
	}
	if m.features[metadata.KRaftVersionFeature] == 0 {
		notes = append(notes,
			"The voters will be stored in the metadata log (kraft.version 1) in place of controller.quorum.voters. That cannot be undone.")
	}
	return notes
}

// removeVoters removes the nodes from the quorum one at a time, and checks the quorum again before
// each removal.
func (d *decommission) removeVoters(ctx context.Context) error {
	var asked []int32
	for left := true; left; {
		err := d.timing.retry(ctx, "remove the voter", func() error {
			m, err := awaitQuorum(ctx, d.client, d.task.Nodes, d.timing)
			if err != nil {
				return err
			}
			leaving, _ := m.splitVoters(d.task.Nodes)
			left = len(leaving) > 0
			if !left {
				return nil
			}
			id := leaving[0]
			if !slices.Contains(asked, id) {
				asked = append(asked, id)
			}
			if m.voterRuns(id) {
				d.votedUntil[id] = time.Now()
			}
			return removeVoter(ctx, d.client(run.AnyBroker), id, m.nodes[id].directory)
		})
		if err != nil {
			return err
		}
	}
	for _, id := range asked {
		d.say("Node %d no longer votes. Before the next start of each other node, list the present controllers in its "+
			"controller.quorum.bootstrap.servers, and remove its controller.quorum.voters.", id)
	}
	return nil
}

var errVotersChanged = errors.New("the voters have changed meanwhile")

func removeVoter(ctx context.Context, to kmsg.Requestor, id int32, directory [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID = id
	req.VoterDirectoryID = directory
	resp, err := req.RequestWith(ctx, withTimeout(to))
	if err != nil {
		return err
	}
	err = answer("Alter", resp.ErrorCode, resp.ErrorMessage)
	if errors.Is(err, kerr.VoterNotFound) { // An earlier attempt or another run removed the voter.
		return errVotersChanged
	}
	return err
}
