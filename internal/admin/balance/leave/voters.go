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

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (m *members) voters() []int32 { return m.ids(func(n member) bool { return n.votes }) }

// voterRuns reports whether a voter can be counted on. A fenced broker is not: its process may have ended a moment ago.
func (m *members) voterRuns(id int32) bool {
	n := m.nodes[id]
	return id == m.leader || m.fetches(id) && n.serves == n.registered
}

// splitVoters returns the voters that leave, in the order of their removal, and those that stay.
//
// Those that are down go first, which only strengthens the majority. Each later quorum is the last one with more running voters, so it
// has a running majority if the last one has. The active controller goes last, so that there is one election.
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

// checkQuorum returns a refusal if the quorum cannot do without the nodes.
func (m *members) checkQuorum(nodes []int32) error {
	leaving, staying := m.splitVoters(nodes)
	if len(leaving) == 0 {
		return nil
	}
	if len(staying) == 0 {
		return refuse("Without %s the cluster would have no controller. First add another one with kafka-metadata-quorum add-controller.", named("node", leaving))
	}
	// With static voters Apache Kafka knows no directory ids, not even its own, and changes no voter.
	if m.nodes[m.leader].directory == [16]byte{} {
		return refuse("The quorum cannot do without %s, because its voters are fixed in controller.quorum.voters. "+
			"First run kafka-features upgrade --feature kraft.version=1, which needs Apache Kafka 4.1 or later.", named("voter", leaving))
	}
	down := slices.DeleteFunc(slices.Clone(staying), m.voterRuns)
	if len(staying)-len(down) <= len(staying)/2 {
		return refuse("Without %s the quorum would have no majority: of the %s that would stay, it lacks %s. "+
			"Start what is down, or decommission that first.", named("node", leaving), words.Count(len(staying), "voter"), named("node", down))
	}
	// The first change stores the voters in the metadata log, each with its directory id.
	for _, id := range m.voters() {
		if id != leaving[0] && m.nodes[id].directory == [16]byte{} {
			return refuse("The voters cannot be changed while the active controller has not heard from voter %d. Start it, or first decommission it alone.", id)
		}
	}
	return nil
}

// awaitQuorum returns members that pass checkQuorum. It refuses only after a while, because a controller that has just been elected has
// not yet heard from all voters.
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

// quorumNotes says what the removal of the voters among nodes costs.
func (m *members) quorumNotes(nodes []int32) (notes []string) {
	leaving, staying := m.splitVoters(nodes)
	if len(leaving) == 0 {
		return nil
	}
	if len(staying) < 3 {
		notes = append(notes, fmt.Sprintf("With %s the quorum survives no failure. kafka-metadata-quorum add-controller adds one.", words.Count(len(staying), "voter")))
	}
	if m.features["kraft.version"] == 0 {
		notes = append(notes, "The voters will be stored in the metadata log (kraft.version 1) in place of controller.quorum.voters. That cannot be undone.")
	}
	return notes
}

// removeVoters takes the nodes out of the quorum, one at a time, each after a new look at the others.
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
		d.say("Node %d no longer votes. Before the next start of the other nodes, take it out of their controller.quorum.voters "+
			"and controller.quorum.bootstrap.servers.", id)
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
	if errors.Is(err, kerr.VoterNotFound) { // an earlier attempt, or another run, has removed it
		return errVotersChanged
	}
	return err
}
