package membership

import (
	"errors"
	"fmt"
)

// cases is the decision table for the start of a node. Decide checks the rows in order, and the
// first matching row with Wait or Refuse is the verdict. A matching row with Serve only adds a
// warning. If no row waits or refuses, the startup continues.
//
// The table is evaluated again whenever the node learns new facts, and a row matches only once the
// facts that it needs are known. The rows about directories, controllers and ZooKeeper take effect
// before the node writes anything. The rows about the current metadata take effect before it
// touches any partition.
//
// Some Refuse rows need a response from another node, and must not be bypassed because the response
// is late. For each of them, either a Wait row delays the start until the other node has been
// asked, or casesAfterStart repeats the check.
var cases = []startCase{
	// These rows check the directories and the settings. See decide_disks.go, decide_anew.go and
	// decide_unmounted.go.
	{"the metadata directory, or every log directory, cannot be read", Refuse, neededDirectoryUnreadable},
	{"switched between ZooKeeper and controllers", Refuse, otherKindOfCluster},
	{"a directory of another cluster", Refuse, directoryOfOtherCluster},
	{"a directory of another node", Refuse, directoryOfOtherNode},
	{"no valid node id", Refuse, noValidNodeID},
	{"two directories with one id", Refuse, sameDirectoryTwice},
	{"the metadata directory and a log directory are swapped", Refuse, swappedWithMetadataDir},
	{"a controller's metadata log is in another directory", Refuse, metadataLogElsewhere},
	{"the only voter has two metadata logs", Refuse, twoMetadataLogs},
	{"the only voter has lost its metadata log", Refuse, onlyVoterWithoutLog},
	{"the only voter has an older metadata log than it has seen", Refuse, onlyVoterWithOlderLog},
	{"the only voter has lost its cluster id", Refuse, onlyVoterWithoutClusterID},
	{"a new cluster beside an unreadable directory", Refuse, foundingBesideUnreadable},
	{"a cluster that was begun beside an older one", Refuse, begunBesideOlderCluster},
	{"the disk of the metadata directory, or of every log directory, may not be mounted", Refuse, neededDiskUnmounted},
	{"a metadata log that is not used", Serve, unusedMetadataLog},
	{"meta.properties is missing beside data", Serve, missingMetaProperties},
	{"the node state is damaged", Serve, damagedNodeState},

	// These rows check the controllers. See decide_quorum.go, decide_voters.go,
	// decide_recovered.go and decide_outdated.go.
	{"another node runs a release before 0.4.0", Refuse, outdatedNode},
	{"a static voter without controller.quorum.voters", Refuse, staticVotersRemoved},
	{"the old voters cannot confirm the new list", Refuse, votersReplaced},
	{"this voter's own address has not been asked", Wait, ownAddressNotAsked},
	{"another process answers at this voter's address", Refuse, otherProcessAtOwnAddress},
	{"this voter's own address does not answer", Serve, ownAddressUnreachable},
	{"most controllers belong to another cluster", Refuse, mostControllersForeign},
	{"a controller is not the one that the settings name", Serve, someControllersForeign},
	{"the old voters have not confirmed the new list", Wait, votersNotConfirmed},
	{"the voters from before a recovery have not been asked", Wait, formerVotersNotAsked},
	{"a voter from before a recovery has a quorum of its own", Refuse, formerVoterHasOwnQuorum},
	{"a cluster already knows this address", Refuse, calledByExistingCluster},
	{"another cluster knows this address", Serve, calledByOtherCluster},
	{"a new cluster listens for an existing one", Wait, stillListening},
	{"no voter has the metadata log that once existed", Wait, noVoterHasTheLog},
	{"the voters have not agreed on a cluster", Wait, votersNotAgreed},
	{"a silent voter may have won the first election", Wait, firstElectionIsOpen},
	{"the other first voters have not been asked", Wait, firstVotersNotAsked},
	{"no controller has told the cluster id", Wait, clusterIDUnknown},
	{"no controller has been asked", Wait, noControllerAsked},

	// These rows check the data in ZooKeeper. See decide_zookeeper.go.
	{"ZooKeeper has another cluster", Refuse, zooKeeperHasOtherCluster},
	{"ZooKeeper has lost the cluster", Refuse, zooKeeperHasNoCluster},

	// These rows check the current metadata. See decide_metadata.go and decide_zookeeper.go.
	{"a disk was mounted or taken away during the start", Refuse, directoryChanged},
	{"the metadata is not current", Wait, metadataNotCurrent},
	{"the registered address has not been asked", Wait, registeredAddressNotAsked},
	{"brokers of an unknown program have not been asked", Wait, unknownBrokersNotAsked},
	{"a clone of a running broker", Refuse, cloneOfRunningBroker},
	{"the only voter has older metadata", Refuse, onlyVoterHasOlderMetadata},
	{"the controllers have older metadata", Wait, controllersHaveOlderMetadata},
	{"ZooKeeper is older and lacks something", Refuse, olderZooKeeperDiffers},
	{"ZooKeeper is older and lacks nothing", Serve, olderZooKeeper},
	{"an older copy of the only replica", Refuse, olderCopyOfOnlyReplica},
	{"an older copy of a directory", Serve, olderCopy},
	{"a log directory is empty or gone", Serve, logDirectoryMissing},
}

// casesAfterStart are the startup checks that a node repeats while it runs. They need responses
// from the other controllers, and a restarted node usually begins to serve without waiting for
// those.
var casesAfterStart = []startCase{
	{"most controllers belong to another cluster", Refuse, mostControllersForeign},
	{"a controller is not the one that the settings name", Serve, someControllersForeign},
}

// startCase is one row of the table that decides whether a node may start. find returns nil if the
// row does not apply.
type startCase struct {
	name    string
	verdict Verdict
	find    func(*situation) *Finding
}

// Verdict is the outcome of a decision: serve, wait or refuse.
type Verdict int

// The verdicts.
const (
	// Serve lets the node continue its startup.
	Serve Verdict = iota
	Wait          // decide again when there are new facts
	// Refuse makes the startup fail.
	Refuse
)

func (v Verdict) String() string { return [...]string{"serve", "wait", "refuse"}[v] }

// Finding describes a row of the decision table that matches the facts.
type Finding struct {
	Case   string // the name of the row in the decision table
	Cause  string // what is wrong or missing, and where
	Action string // advice for the operator, which must mention any loss of data
	kind   error  // ErrIdentity, ErrNodeInUse or nil
}

// Decision is the result of Decide.
type Decision struct {
	Verdict  Verdict
	Finding            // why the node waits or refuses
	Warnings []Finding // problems that do not keep the node from serving
	Plan     Plan      // how the startup proceeds, as far as that is already known
	Ask      []Peer    // the nodes whose responses to Hello may change the decision
}

// Decide determines whether a node may continue its start, must wait, or must refuse to start. It
// is a pure function.
func Decide(f Facts) Decision { return decideBy(cases, f) }

func decideBy(table []startCase, f Facts) Decision {
	s := newSituation(f)
	d := Decision{Plan: s.plan(), Ask: s.peersToAsk()}
	for _, c := range table {
		found := c.find(s)
		if found == nil {
			continue
		}
		found.Case = c.name
		if c.verdict != Serve {
			d.Verdict, d.Finding = c.verdict, *found
			return d
		}
		d.Warnings = append(d.Warnings, *found)
	}
	return d
}

// Err returns the error of a refusal, or nil.
func (d Decision) Err() error {
	if d.Verdict != Refuse {
		return nil
	}
	return d.err()
}

func (f Finding) err() error {
	if f.kind == nil {
		return errors.New(f.String())
	}
	return fmt.Errorf("%w: %s", f.kind, f)
}

func (f Finding) String() string {
	if f.Action == "" {
		return f.Cause
	}
	return f.Cause + "; " + f.Action
}

func because(format string, args ...any) *Finding {
	return &Finding{Cause: fmt.Sprintf(format, args...)}
}

func (f *Finding) advise(format string, args ...any) *Finding {
	f.Action = fmt.Sprintf(format, args...)
	return f
}

func (f *Finding) as(kind error) *Finding {
	f.kind = kind
	return f
}

// recoverCommand is the command to advise when only the operator can decide how to continue.
// Without --execute it only prints its plan.
const recoverCommand = "gregor recover --config FILE"
