package membership

import (
	"fmt"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/peer"
)

// census is what a voter knows about its quorum while it finds out which cluster it belongs to. It only decides;
// discovery sends the requests.
//
// A new voter must not be confused with an old one whose disk was wiped. The old one has voted and acknowledged
// changes. If it took part again as if it were new, a majority could forget those changes. Both have an empty
// metadata log. The other voters show the difference: if one of them has a log, or has not answered yet, this voter
// is joining, and it becomes a voter again only after a leader has brought it up to date.
type census struct {
	self      peer.Identity // ClusterID is "" while unknown
	formatted bool          // the directory has a cluster id: an operator decided that this node may start a quorum
	voters    []config.Voter
	answers   map[int32]answer // of the other voters, by node id
}

// answer is what is known about one voter.
type answer struct {
	peer.Identity
	heard bool
	err   error // why the request failed; nil if heard
}

// verdict is the decision of a census.
type verdict struct {
	settled   bool   // false: keep asking
	clusterID string // if settled; "": this node creates one
	joining   bool   // see raft.Options
}

// decide reports whether the node can continue. It returns an error if the configuration cannot work.
func (c *census) decide() (verdict, error) {
	clusterID, from := c.self.ClusterID, "this node"
	heard, logs := 0, false
	lowest := c.self.NodeID
	for _, v := range c.voters {
		a := c.answers[v.ID]
		lowest = min(lowest, v.ID)
		if v.ID == c.self.NodeID || !a.heard {
			continue
		}
		if err := c.check(v, a.Identity); err != nil {
			return verdict{}, err
		}
		if a.ClusterID != "" {
			if clusterID != "" && clusterID != a.ClusterID {
				return verdict{}, fmt.Errorf("%w: %s belongs to cluster %s, voter %s to cluster %s; they cannot be in one quorum: "+
					"correct controller.quorum.voters, or empty the directories of the misplaced node if its data is not needed",
					ErrIdentity, from, clusterID, v, a.ClusterID)
			}
			if clusterID == "" {
				clusterID, from = a.ClusterID, "voter "+v.String()
			}
		}
		heard++
		logs = logs || a.HasLog
	}
	others := len(c.voters) - 1
	all, most := heard == others, (heard+1)*2 > len(c.voters)
	settled := func(joining bool) (verdict, error) {
		return verdict{settled: true, clusterID: clusterID, joining: joining}, nil
	}
	switch {
	case c.self.HasLog:
		return settled(false)
	case logs && clusterID != "":
		return settled(true)
	case c.formatted && most:
		// An operator formatted this node to start a quorum. If most voters are new, there is nothing that could be
		// forgotten.
		return settled(false)
	case all && (clusterID != "" || c.self.NodeID == lowest):
		return settled(false)
	}
	return verdict{}, nil // the others have not answered, or the voter with the lowest id has not created the cluster id yet
}

// check returns an error if the node at a voter's address is not the configured one.
func (c *census) check(v config.Voter, who peer.Identity) error {
	switch {
	case who.NodeID != v.ID && who.NodeID != noNodeID: // Apache Kafka does not tell it
		return fmt.Errorf("%w: controller.quorum.voters has %s, but node %d answers there; correct the ids or the addresses", ErrIdentity, v, who.NodeID)
	case !who.Controller:
		return fmt.Errorf("%w: controller.quorum.voters has %s, but that node does not have the role controller; correct its process.roles, or the list", ErrIdentity, v)
	}
	return nil
}

// maxClockSkew is the difference between two clocks that causes a warning. It is far below what breaks the cluster,
// but wrong timestamps already affect records, retention and the comparison of logs.
const maxClockSkew = time.Minute

// clockSkew returns how far the clock of another node was ahead of ours when it answered, or 0 if that is within
// maxClockSkew. asked and answered are our times before and after the request.
func clockSkew(who peer.Identity, asked, answered time.Time) time.Duration {
	theirs := time.UnixMilli(who.ClockMs)
	switch {
	case who.ClockMs == 0: // Apache Kafka does not tell it
	case theirs.After(answered.Add(maxClockSkew)):
		return theirs.Sub(answered)
	case theirs.Before(asked.Add(-maxClockSkew)):
		return theirs.Sub(asked)
	}
	return 0
}

// missing names the voters that have not answered and why, or what else is missing.
func (c *census) missing() string {
	var silent []string
	for _, v := range c.voters {
		a := c.answers[v.ID]
		switch {
		case v.ID == c.self.NodeID || a.heard:
		case a.err == nil:
			silent = append(silent, v.String())
		default:
			silent = append(silent, fmt.Sprintf("%s (%v)", v, rootOf(a.err)))
		}
	}
	if len(silent) > 0 {
		return strings.Join(silent, ", ")
	}
	return "the cluster id, which the voter with the lowest id creates"
}

// rootOf returns the innermost error, usually that of the operating system.
func rootOf(err error) error {
	for {
		switch e := err.(type) {
		case interface{ Unwrap() error }:
			if inner := e.Unwrap(); inner != nil {
				err = inner
				continue
			}
		case interface{ Unwrap() []error }:
			if inner := e.Unwrap(); len(inner) > 0 {
				err = inner[len(inner)-1]
				continue
			}
		}
		return err
	}
}
