package nodes

import "slices"

// mistake is an operator's error, together with the steps that recover from it.
type mistake struct {
	name    string
	applies func(*world) bool
	// play makes the mistake in a healthy cluster, and takes the recovery steps. When it returns,
	// the cluster must recover without further help.
	play func(*world)
}

// mistakes lists every mistake that a seed can choose.
var mistakes = slices.Concat(operatorMistakes, losses, outages)

var operatorMistakes = []mistake{
	{"faults", always, faultsOnly},
	{"early-start", hasSeveralServers, earlyStart},
	{"clock-step", always, clockStep},
	{"few-descriptors", always, fewDescriptors},

	{"replaced-disk", hasReplaceableDisk, replacedDisk},
	{"unmounted-disk", always, unmountedDisk},
	{"unreadable-disk", hasBrokerWithTwoDisks, unreadableDisk},
	{"swapped-disks", hasTwoDisks, swappedDisks},
	{"removed-partition", always, removedPartition},
	{"removed-meta-properties", always, removedMetaProperties},
	{"restored-node", hasReplaceableDisk, restoredNode},
	{"cloned-broker", hasClonableBroker, clonedBroker},

	{"dropped-log-dir", hasBrokerWithTwoDisks, droppedLogDir},
	{"reordered-log-dirs", always, reorderedLogDirs},
	{"changed-node-id", always, changedNodeID},
	{"changed-roles", hasControllers, changedRoles},
	{"moved-broker", always, movedBroker},
	{"wrong-chroot", (*world).onZooKeeper, wrongChroot},

	{"voters-to-bootstrap", hasStaticQuorum, votersToBootstrap},
	{"wrong-voter-list", hasThreeStaticVoters, wrongVoterList},
	{"foreign-voter", hasThreeVoters, foreignVoter},
	{"grown-quorum", hasOneVoter, grownQuorum},
	{"moved-controller", hasControllers, movedController},

	{"removed-metadata-log", hasControllers, removedMetadataLog},
	{"restored-metadata-log", hasControllers, restoredMetadataLog},
	{"lost-voters", hasThreeVoters, lostVoters},
	{"lost-metadata", hasSeparateMetadataServer, lostMetadata},
	{"restored-metadata", hasSeparateMetadataServers, restoredMetadata},

	{"balance", always, balanceByHand},
	{"decommission", always, decommission},
	{"replication-factor", always, changeReplicationFactor},
	{"decommission-log-dir", hasBrokerWithTwoDisks, decommissionLogDir},
	{"automatic-balancing", always, automaticBalancing},
}

// movingMistakes names the scenarios that reassign replicas while servers fail and operators
// interfere with each other. No other scenario can run after one of these, because the cluster no
// longer has one of the predefined sets of nodes.
var movingMistakes = []string{"balance", "decommission", "replication-factor", "decommission-log-dir", "automatic-balancing"}

// harmlessMistakes names the mistakes that remove no file from a broker.
var harmlessMistakes = []string{
	"faults", "early-start", "swapped-disks", "changed-node-id", "moved-broker", "wrong-chroot", "voters-to-bootstrap", "wrong-voter-list",
	"moved-controller",
}

// keepsData reports whether all synced records survive a mistake. Transactions can be checked only
// if they do.
func (m mistake) keepsData() bool {
	return slices.Contains(harmlessMistakes, m.name) || slices.Contains(namesOf(outages), m.name)
}

// MistakeNames returns the names for Options.Mistakes.
func MistakeNames() []string { return namesOf(mistakes) }

func namesOf(list []mistake) (names []string) {
	for _, m := range list {
		names = append(names, m.name)
	}
	return names
}

// LayoutNames returns the names for Options.Layouts.
func LayoutNames() (names []string) {
	for _, l := range layouts {
		names = append(names, l.name)
	}
	return names
}

func (w *world) allowedMistakes() []mistake {
	return slices.DeleteFunc(slices.Clone(mistakes), func(m mistake) bool {
		return !isAllowed(w.options.Mistakes, m.name)
	})
}

func isAllowed(allowed []string, name string) bool {
	return len(allowed) == 0 || slices.Contains(allowed, name)
}

// chooseFirstMistake picks a random operator mistake, and then builds a cluster in which that
// mistake is possible. Choosing in this order makes all mistakes equally likely.
func (w *world) chooseFirstMistake() mistake {
	allowedLayouts := slices.DeleteFunc(slices.Clone(layouts), func(l layout) bool { return !isAllowed(w.options.Layouts, l.name) })
	for _, m := range shuffled(w, w.allowedMistakes()) {
		for range 100 {
			w.build(pick(w, allowedLayouts))
			if m.applies(w) {
				return m
			}
		}
	}
	w.fail("none of the mistakes %v can be made in the layouts %v", w.options.Mistakes, w.options.Layouts)
	return mistake{}
}

func always(*world) bool                 { return true }
func hasSeveralServers(w *world) bool    { return len(w.machines) > 1 }
func hasControllers(w *world) bool       { return !w.onZooKeeper() }
func hasOneVoter(w *world) bool          { return len(w.controllers()) == 1 }
func hasThreeVoters(w *world) bool       { return len(w.controllers()) == 3 }
func hasStaticQuorum(w *world) bool      { return hasControllers(w) && !w.dynamic }
func hasThreeStaticVoters(w *world) bool { return hasThreeVoters(w) && !w.dynamic }

// hasSeparateMetadataServers reports whether the cluster uses dedicated controllers or ZooKeeper.
func hasSeparateMetadataServers(w *world) bool {
	return !slices.ContainsFunc(w.metadataServers(), (*machine).isBroker)
}

func hasSeparateMetadataServer(w *world) bool {
	return hasSeparateMetadataServers(w) && len(w.metadataServers()) == 1
}
