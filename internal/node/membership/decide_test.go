package membership

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/storage/log"
)

// outcome is the startup decision that a test case expects.
type outcome struct {
	verdict Verdict
	plan    string // the startup plan, formatted by describe, if the node may start
	// messages are substrings of the expected warnings, or of the reason why the node waits or
	// refuses to start. If there are none, the node must not warn.
	messages []string
}

func serves(plan string, warnings ...string) outcome { return outcome{Serve, plan, warnings} }
func waits(pieces ...string) outcome                 { return outcome{Wait, "", pieces} }
func refuses(pieces ...string) outcome               { return outcome{Refuse, "", pieces} }

type example struct {
	name       string
	properties string
	facts      change
	want       outcome
}

const recoverAdvice = "gregor recover --config FILE"

var directoryExamples = []example{
	{"the first start of a single node", single, all(), serves("new alone")},
	{"a restart of a single node", single, ranWith(1), serves("ours alone")},
	{"directories of a released version", single, all(ranWith(1), withoutNodeState), serves("ours alone")},
	{"a formatted single node", single, formatted, serves("ours alone")},
	{"the second disk is dead", single, all(ranWith(1), unreadable("/b")), serves("ours alone")},
	{"the disk with the metadata is dead", single, all(ranWith(1), unreadable("/a")), refuses("input/output error", "log.dirs")},
	{"all disks are dead", onZK, all(unreadable("/a"), unreadable("/b")), refuses("input/output error")},
	{"one disk is empty and the other dead", single, unreadable("/b"), refuses("cannot tell whether /b")},
	{"meta.properties is damaged", single, in("/a", func(d *Directory) { d.Err = log.ErrCorrupt }), refuses("delete it", NodeStateFile)},
	{"zookeeper.connect was removed",
		single, all(ranWith(1), inBoth(func(d *Directory) { d.Meta.Version = 0 })), refuses("set zookeeper.connect")},
	{"zookeeper.connect was added, and meta.properties deleted",
		onZK, all(ranWith(), withoutMeta, inBoth(func(d *Directory) { d.State.ZooKeeper = false })),
		refuses("remove zookeeper.connect")},
	{"cluster.id was changed", single + " cluster.id=other", ranWith(1), refuses("/a belongs to cluster ours", "says cluster other")},
	{"a disk of another cluster", single, all(ranWith(1), in("/b", func(d *Directory) {
		d.State, d.Meta.ClusterID = nil, "other"
	})), refuses("/b belongs to cluster other")},
	{"formatted again with another id",
		single, all(ranWith(1), inBoth(func(d *Directory) { d.Meta.ClusterID = "other" })), refuses("delete that file", "cluster ours")},
	{"node.id was changed", single + " node.id=2", ranWith(1), refuses("belongs to node 1", "set node.id=1")},
	{"node.id was changed in meta.properties too", single + " node.id=2",
		all(ranWith(1), inBoth(func(d *Directory) { d.Meta.NodeID = 2 })), refuses("delete that file", "node.id=1")},
	{"node.id was changed, and meta.properties deleted", single + " node.id=2", all(ranWith(1), withoutMeta), refuses("belongs to node 1")},
	{"no node.id", strings.Replace(ofThree, "node.id=1", "", 1), all(), refuses("node.id is not set")},
	{"no broker.id, and no file with it",
		single + " zookeeper.connect=z", all(ranWith(), withoutMeta, withoutNodeState), refuses("set broker.id")},
	{"a copy beside its original", single, all(ranWith(1), in("/b", func(d *Directory) { d.Meta.DirectoryID = idA })),
		refuses("/a and /b have the same directory id")},
	{"log.dirs was reordered", "log.dirs=/b,/a", ranWith(1), refuses("set metadata.log.dir=/a")},
	{"log.dirs was reordered, as advised", "log.dirs=/b,/a metadata.log.dir=/a", ranWith(1), serves("ours alone")},
	{"log.dirs of a broker was reordered",
		brokerOf3 + " log.dirs=/b,/a", all(ranWith(2, 3, 4), silent(2, 3, 4)), serves("ours", "/a has a metadata log that is not used")},
	{"a broker's two disks were swapped", brokerOf3 + " log.dirs=/a metadata.log.dir=/b",
		ranWith(2, 3, 4), refuses("/a has the metadata log and /b was a log directory")},
	{"a broker's metadata log gets a new disk", brokerOf3 + " metadata.log.dir=/c",
		all(ranWith(2, 3, 4), silent(2, 3, 4)), serves("ours", "not used")},
	{"two metadata logs", single, all(ranWith(1), withoutNodeState, secondLog), refuses("two metadata logs", "set metadata.log.dir")},
	{"two metadata logs, and the node state knows which", single, all(ranWith(1), secondLog), serves("ours alone", "not used")},
	{"the disk with the metadata is not mounted", single, all(ranWith(1), emptied("/a")),
		refuses("/a has no metadata log (it was in /a)", "mount the disk", recoverAdvice)},
	{"the same with directories of a released version",
		single, all(ranWith(1), withoutNodeState, emptied("/a")), refuses("has no metadata log")},
	{"the same on a node that had only just registered", single, all(ranWith(), emptied("/a"), in("/b", func(d *Directory) {
		d.Topics, d.State = nil, &NodeState{ClusterID: "ours", NodeID: 1, NextIncarnation: ID{1}}
	})), refuses("has no metadata log")},
	{"the same with cluster.id", onlyVoter + " cluster.id=ours", all(ranWith(1), emptied("/a"), listened), refuses("has no metadata log")},
	{"the same with a bootstrap server", bySelf, all(ranWith(1), emptied("/a"), listened), refuses("has no metadata log")},
	{"the same after format --standalone", byThree, all(ranWith(1), emptied("/a"), formatted, logNames(1)), refuses("has no metadata log")},
	{"a broker's first disk is not mounted", brokerOf3, all(ranWith(2, 3, 4), emptied("/a")),
		refuses("/a is empty, but had data", "mount its disk", ".gregor_new_disk")},
	{"it is new", brokerOf3, all(ranWith(2, 3, 4), emptied("/a"), in("/a", func(d *Directory) { d.ConfirmedNew = true }), silent(2, 3, 4)),
		serves("ours")},
	{"a broker's only log directory is not mounted", brokerOf3 + " log.dirs=/b metadata.log.dir=/a",
		all(ranWith(2, 3, 4), emptied("/b")), refuses("/b is empty, but had data")},
	{"the metadata log was restored", single, all(ranWith(1), in("/a", func(d *Directory) { d.MetadataLog.EndOffset = 90 })),
		refuses("older than what this node has seen", recoverAdvice)},
	{"the metadata log is of another history",
		single, all(ranWith(1), in("/a", func(d *Directory) { d.MetadataLog.Contradicts = true })), refuses("of another history")},
	{"meta.properties was deleted", single, all(ranWith(1), withoutMeta), serves("ours /a=a /b=b alone", "no meta.properties")},
	{"the same, and the sibling remembers", single, all(ranWith(1), in("/b", func(d *Directory) {
		d.Meta, d.State = nil, nil
	})), serves("ours /b=b alone", "no meta.properties")},
	{"the same, and the quorum remembers",
		byThree, all(ranWith(1), logNames(1, 2, 3), withoutMeta, withoutNodeState, silent(2, 3)),
		serves("ours /a=a", "no meta.properties")},
	{"the same, and the registration remembers", brokerOf3, all(ranWith(2, 3, 4), withoutNodeState,
		in("/b", func(d *Directory) { d.Meta = nil }), current()), serves("ours /b=b", "no meta.properties")},
	{"the same, and nobody remembers",
		single, all(ranWith(1), withoutMeta, withoutNodeState, withoutClusterInLog), refuses("set cluster.id")},
	{"the same, and the other voters know", ofThree, all(ranWith(1, 2, 3), withoutMeta, withoutNodeState,
		withoutClusterInLog, answers(2, "ours+log"), silent(3)), serves("ours", "no meta.properties")},
	{"the same, and they are silent",
		ofThree, all(ranWith(1, 2, 3), withoutMeta, withoutNodeState, withoutClusterInLog, silent(2, 3)), waits("knows the cluster id")},
	{"the node state is damaged", single, all(ranWith(1), withoutNodeState, in("/a", func(d *Directory) {
		d.StateErr = ErrDamagedNodeState
	})), serves("ours alone", "ignoring what a directory remembers")},
}

var (
	secondLog           = in("/b", func(d *Directory) { d.MetadataLog = metalog.Summary{Used: true, EndOffset: 12} })
	withoutClusterInLog = in("/a", func(d *Directory) { d.MetadataLog.ClusterID = "" })
)

var firstStartExamples = []example{
	{"the only voter listens", onlyVoter, all(), waits("listening")},
	{"nobody has called it", onlyVoter, listened, serves("new alone")},
	{"its only bootstrap server may be itself", bySelf, func(f *Facts) { clear(f.Answers) }, waits("answer at c1:9093")},
	{"it is", bySelf, listened, serves("new standalone")},
	{"a voter calls it", bySelf, calledBy(Caller{NodeID: 2, ClusterID: "ours", Voter: true}), refuses("node 2 knows it", recoverAdvice)},
	{"a broker calls it", onlyVoter, calledBy(Caller{NodeID: 4}), refuses("node 4 knows it")},
	{"a new broker calls it, and both were formatted",
		onlyVoter, all(formatted, listened, calledBy(Caller{NodeID: 4})), serves("ours alone")},
	{"an old broker calls it after a new format",
		onlyVoter, all(formatted, calledBy(Caller{NodeID: 4, ClusterID: "ours", HasPast: true})), refuses("node 4 knows it")},
	{"a node of another cluster calls it after a format",
		onlyVoter, all(formatted, listened, calledBy(Caller{NodeID: 2, ClusterID: "other", Voter: true, HasPast: true})),
		serves("ours alone", `node 2 of cluster "other" calls`)},
	{"format --standalone beside a quorum", byThree, all(formatted, logNames(1), answers(2, "ours+log")), refuses("node 2 knows it")},
	{"format --standalone for a new quorum", byThree, all(formatted, logNames(1), listened, answers(2, "ours"), silent(3)), serves("ours")},

	{"three new voters, one is silent", ofThree, all(answers(2, ""), silent(3)), waits("3@c3:9093 (connection refused)")},
	{"three new voters: the lowest creates the id", ofThree, all(answers(2, ""), answers(3, "")), serves("new")},
	{"three new voters: the others wait for it", strings.ReplaceAll(ofThree, "2@", "0@"),
		all(answersAs(2, peer.Identity{Controller: true}), answers(3, "")), waits("lowest id")},
	{"three new voters: one has the id", ofThree, all(answers(2, "ours"), answers(3, "")), serves("ours")},
	{"the silent one may have a log", ofThree, all(answers(2, "ours"), silent(3)), waits("agree on a cluster")},
	{"two of three were formatted", ofThree, all(formatted, answers(2, "ours"), silent(3)), serves("ours")},
	{"the second is a new controller of Apache Kafka", ofTwo, all(formatted, fails("c2:9093", errApacheWithoutMetadata)), serves("ours")},
	{"but it does not let this node create an id", ofTwo, fails("c2:9093", errApacheWithoutMetadata), waits("Apache Kafka")},
	{"the other two disagree", ofThree, all(answers(2, "ours+log"), answers(3, "other+log")), waits("cluster ours", "cluster other")},
	{"a new or wiped voter joins", ofThree, all(answers(2, "ours+log"), silent(3)), serves("ours joining")},
	{"the power failed during the first election", ofThree, all(formatted, onlyCampaigned(2), answers(3, "ours", 1, 2, 3)), serves("ours")},
	{"but a silent voter may have won it",
		ofThree, all(formatted, onlyCampaigned(2), silent(3)), waits("may have won it", "start all voters")},
	{"and Apache Kafka does not tell", ofThree, all(formatted,
		answersAs(2, peer.Identity{NodeID: noNodeID, ClusterID: "ours", Controller: true, HasLog: true}), answers(3, "ours", 1, 2, 3)),
		serves("ours joining")},
	{"also if it was formatted", ofThree, all(formatted, answers(2, "ours+log"), silent(3)), serves("ours joining")},
	{"but it first tries all", ofThree, all(formatted, answers(2, "ours+log")), waits("3@c3:9093 (no answer yet)")},
	{"it does not follow a lone voter with another list", ofThree, all(silent(2), answers(3, "other+log", 3)), waits("agree on a cluster")},
	{"all metadata disks are missing", ofThree, all(ranWith(1, 2, 3), emptied("/a"), formatted, answers(2, "ours"), answers(3, "ours")),
		waits("/b has been part of a cluster", recoverAdvice)},
	{"another voter has partitions but no log",
		ofThree, all(answers(2, "ours+past"), answers(3, "")), waits("node 2 has been part of a cluster")},
	{"a broker of the old cluster calls", ofThree, all(answers(2, ""), answers(3, ""),
		calledBy(Caller{NodeID: 4, ClusterID: "ours", HasPast: true})), waits("node 4 has been part of a cluster")},
	{"format --initial-controllers", byThree, all(formatted, logNames(1, 2, 3), silent(2, 3)), serves("ours")},
	{"the same on a disk that was lost",
		byThree, all(formatted, logNames(1, 2, 3), answers(2, "ours+log"), silent(3)), serves("ours joining")},

	{"a new broker waits for a controller",
		brokerOf3, all(silent(2, 3), answers(4, "")), waits("knows the cluster id", "has no cluster id yet")},
	{"it does not take the first answer", brokerOf3, answers(2, "other+log"), waits("knows the cluster id")},
	{"it takes that of most", brokerOf3, all(answers(2, "other+log"), answers(3, "ours"), answers(4, "ours")), serves("ours")},
	{"or that of all who answer", brokerOf3, all(silent(2, 3), answers(4, "ours+log", 2, 3, 4)), serves("ours")},
	{"its cluster.id is not written unconfirmed", brokerOf3 + " cluster.id=ours", silent(2, 3, 4), waits("knows the cluster id")},
}

// withBroker2 restarts a broker on ZooKeeper, in a cluster that has another, unfenced broker.
func withBroker2(features ...metadata.RecordFeature) change {
	return all(onItsZooKeeper, current(having(&metadata.RegisterBrokerRecord{
		BrokerID: 2, BrokerEpoch: 60, Features: features, EndPoints: []metadata.RecordEndpoint{{Name: "PLAINTEXT", Host: "b2", Port: 9092}},
	})))
}

var quorumExamples = []example{
	{"a restart asks the other voters", ofThree, ranWith(1, 2, 3), waits("first answer of a controller")},
	{"one answer is enough", ofThree, all(ranWith(1, 2, 3), answers(2, "ours+log")), serves("ours")},
	{"a restart does not wait for voters that are down", ofThree, all(ranWith(1, 2, 3), silent(2, 3)), serves("ours")},
	{"a voter is outdated", ofThree, all(ranWith(1, 2, 3), fails("c3:9093", peer.ErrOutdated)), waits("first answer of a controller")},
	{"and the other one is down", ofThree, all(ranWith(1, 2, 3), silent(2), fails("c3:9093", peer.ErrOutdated)), serves("ours")},
	{"and the broker gets no metadata", ofThree,
		all(ranWith(1, 2, 3), answers(2, "ours+log"), fails("c3:9093", peer.ErrOutdated), func(f *Facts) { f.Joined = "ours" }),
		waits("upgrade the outdated controllers")},
	{"most voters are outdated", ofFive, all(ranWith(1, 2, 3, 4, 5), answers(2, "ours+log"),
		fails("c3:9093", peer.ErrOutdated), fails("c4:9093", peer.ErrOutdated), fails("c5:9093", peer.ErrOutdated)),
		refuses("upgrade all nodes to 0.4.0 first")},
	{"and the other one answers", ofThree, all(ranWith(1, 2, 3), answers(2, "ours+log"), fails("c3:9093", peer.ErrOutdated)),
		serves("ours")},
	{"a broker of an unknown program is registered", onZK, withBroker2(), waits("which program", "2@b2:9092")},
	{"it is outdated", onZK, all(withBroker2(), fails("b2:9092", peer.ErrOutdated)), refuses("stop all nodes")},
	{"it has ended", onZK, all(withBroker2(), fails("b2:9092", errors.New("connection refused"))), serves("ours")},
	{"a migration has registered it", onZK, all(withBroker2(), func(f *Facts) { f.Imported = true }), serves("ours")},
	{"a broker of 0.4.0 is not asked",
		onZK, withBroker2(metadata.RecordFeature{Name: metadata.TrashFeature, MaxSupportedVersion: 1}), serves("ours")},
	{"one voter is foreign", ofThree, all(ranWith(1, 2, 3), answers(3, "other+log")),
		serves("ours", "3@c3:9093 (belongs to cluster other)")},
	{"another node answers for a voter",
		ofThree, all(ranWith(1, 2, 3), answersAs(3, peer.Identity{NodeID: 9, Controller: true})), serves("ours", "node 9 answers there")},
	{"a broker answers for a voter", ofThree, all(ranWith(1, 2, 3), answersAs(3, peer.Identity{NodeID: 3})),
		serves("ours", "does not have the role controller")},
	{"most voters are foreign", ofThree, all(ranWith(1, 2, 3), answers(2, "other+log"), answers(3, "other+log")),
		refuses("says cluster ours", "cluster other")},
	{"most controllers of a broker are foreign",
		brokerOf3, all(ranWith(2, 3, 4), answers(2, "other+log"), answers(3, "other+log")), serves("ours", "ignoring a controller")},
	{"all of them are", brokerOf3, all(ranWith(2, 3, 4), answers(2, "other+log"), answers(3, "other+log"), answers(4, "other+log")),
		refuses("not those of that cluster")},
	{"a second process has this voter's address", ofThree, answers(1, "ours+log"), refuses("node.id=1 belongs to another process")},
	{"a clone of the only voter", onlyVoter, all(ranWith(1), answers(1, "ours+log")), refuses("node.id=1 belongs to another process")},
	{"a clone of a dynamic voter", byThree, all(ranWith(1), logNames(1, 2, 3), answers(1, "ours+log")),
		refuses("node.id=1 belongs to another process")},
	{"a single node whose file names another's address", onlyVoter, all(ranWith(1), answers(1, "other+log")), serves("ours alone")},
	{"the addresses of two voters are swapped",
		ofThree, answersAs(1, peer.Identity{NodeID: 2, Controller: true}), refuses("node 2 answers there")},
	{"a voter cannot reach itself", ofThree, all(ranWith(1, 2, 3), silent(1, 2, 3)), serves("ours", "cannot connect to this node")},

	{"the quorum has grown, and the file is old", onlyVoter, all(ranWith(1), logNames(1, 2, 3), silent(2, 3)), serves("ours")},
	{"the other dynamic voters have moved to each other's addresses", byThree,
		all(ranWith(1, 2, 3), logNames(1, 2, 3), answersAs(2, voterOfOurs(3)), answersAs(3, voterOfOurs(2))),
		serves("ours", "node 3 answers there")},
	{"they have moved, and another cluster has their old addresses", bySelf + ",new2:9093,new3:9093",
		all(ranWith(1, 2, 3), logNames(1, 2, 3), answers(2, "other+log"), answers(3, "other+log")),
		serves("ours", "belongs to cluster other")},
	{"the settings of a dynamic voter name another cluster", byThree,
		all(ranWith(1, 2, 3), logNames(1, 2, 3), answers(2, "other+log"), answers(3, "other+log")), refuses("not those of that cluster")},
	{"a recovery has left only this voter", ofThree, all(ranWith(1, 2, 3), logNames(1)), serves("ours")},
	{"the voters were replaced by bootstrap servers",
		byThree, ranWith(1, 2, 3), refuses("set controller.quorum.voters=1@c1:9093,2@c2:9093,3@c3:9093 again")},
	{"which a dynamic quorum allows", byThree, all(ranWith(1, 2, 3), logNames(1, 2, 3), silent(2, 3)), serves("ours")},
	{"one voter was added", ofThree + ",4@c4:9093", all(ranWith(1, 2, 3), silent(2, 3, 4)), serves("ours old[1 2 3]")},
	{"one voter was removed", ofTwo, all(ranWith(1, 2, 3), silent(2, 3, 4)), serves("ours old[1 2 3]")},
	{"one of three names only itself", onlyVoter, ranWith(1, 2, 3), refuses("were [1 2 3], but the settings say [1]", recoverAdvice)},
	{"the same with directories of a released version",
		single, all(ranWith(1, 2, 3), withoutNodeState), refuses("were [1 2 3]", "1@HOST:PORT")},
	{"one of two names only itself", onlyVoter, ranWith(1, 2), refuses("were [1 2]")},
	{"a broker is made the only voter", onlyVoter, all(ranWith(2, 3, 4), withoutNodeState), refuses("a copy of that of other controllers")},
	{"three become five", ofFive,
		all(ranWith(1, 2, 3), answers(2, "ours+log", 1, 2, 3), answers(4, "", 1, 2, 3, 4, 5)), waits("only [1] do")},
	{"and a second old voter confirms it", ofFive, all(ranWith(1, 2, 3), answers(2, "ours+log", 1, 2, 3, 4, 5)), serves("ours old[1 2 3]")},
	{"one becomes three", ofThree, all(ranWith(1), silent(2, 3)), serves("ours newcomers[2 3] old[1]")},
	{"and that is undone before an election", onlyVoter, all(ranWith(1), votedWith(1, 2, 3)), serves("ours alone")},
	{"but not after one", onlyVoter, all(ranWith(1), votedWith(1, 2, 3), in("/a", func(d *Directory) {
		d.MetadataLog.LastEpoch++
	})), refuses("were [1 2 3]")},
	{"a newcomer need not join", ofThree, all(grewFrom(2), silent(3)), serves("ours never-voted newcomers[1 3]")},
	{"unless another voter knows it as old", ofThree, all(grewFrom(2), answers(3, "ours+log", 1, 2, 3)), serves("ours joining")},
}

// votedWith makes the node's quorum-state file list the given voters, as if an earlier run had
// written it.
func votedWith(voters ...int32) change {
	return in("/a", func(d *Directory) { d.MetadataLog.LastVoters = voters })
}

func voterOfOurs(id int32) peer.Identity {
	return peer.Identity{NodeID: id, ClusterID: "ours", Controller: true, HasLog: true, HasPast: true}
}

// onlyCampaigned makes a voter report that it has a metadata log without records, as it does after
// starting the cluster's first election.
func onlyCampaigned(id int32) change {
	return answersAs(id, peer.Identity{NodeID: id, ClusterID: "ours", Controller: true, HasLog: true, Voters: []int32{1, 2, 3}})
}

// grewFrom makes a controller report that it used to be the only voter, and that nodes 1 and 3 have
// been added as voters since.
func grewFrom(id int32) change {
	return answersAs(id, peer.Identity{
		NodeID: id, ClusterID: "ours", Controller: true, HasLog: true, HasPast: true, Voters: []int32{1, 2, 3}, Newcomers: []int32{1, 3},
	})
}

var (
	broker       = ranWith(2, 3, 4)
	otherAnswers = func(f *Facts) {
		f.Answers["other:9092"] = Answer{Identity: peer.Identity{NodeID: 1, ClusterID: "ours"}}
	}
	otherHistory = func(f *Facts) { f.OtherHistory = true }
	olderSecond  = in("/b", func(d *Directory) {
		d.CleanStopEpoch, d.State.Sequence, d.State.Registration = 20, 3, KnownRegistration{20, ID{20}}
	})
	olderAccepted = inBoth(func(d *Directory) { d.State.OlderCopyAccepted = true })
)

var metadataExamples = []example{
	{"no leader yet", brokerOf3, all(broker, joined, silent(2, 3, 4)), waits("current metadata", "2@c2:9093 (connection refused)")},
	{"the metadata of the last run", brokerOf3, all(broker, current()), serves("ours")},
	{"a disk was mounted meanwhile", brokerOf3, all(broker, current(), func(f *Facts) { f.Changed = "/a" }),
		refuses("/a has changed", "start the node again")},
	{"the same after a kill", brokerOf3, all(broker, killed, current()), serves("ours")},
	{"a new broker", brokerOf3, current(func(c *cluster) { c.registration = KnownRegistration{} }), serves("ours")},
	{"the broker was unregistered, or the metadata recovered",
		brokerOf3, all(broker, current(func(c *cluster) { c.registration = KnownRegistration{} })), serves("ours")},

	{"the broker was elsewhere", brokerOf3, all(broker, current(elsewhere)), waits("answer at other:9092")},
	{"and has moved", brokerOf3, all(broker, current(elsewhere), fails("other:9092", errDisk)), serves("ours")},
	{"and still runs there", brokerOf3, all(broker, current(elsewhere), otherAnswers), refuses("belongs to another process", "other:9092")},

	{"the controllers were restored",
		brokerOf3, all(broker, current(restored)), waits("ends at offset 40", "has seen offset 90", recoverAdvice)},
	{"and have written other records since", brokerOf3, all(broker, current(), otherHistory), waits("other records at offset 90")},
	{"and a snapshot hides that", brokerOf3,
		all(broker, current(restored, func(c *cluster) { c.offset = 500 })), waits("lacks the registration")},
	{"and another process has registered at the same offset",
		brokerOf3, all(broker, current(func(c *cluster) { c.registration.Incarnation = ID{9} })), waits("lacks the registration")},
	{"and only producer ids show it",
		brokerOf3, all(broker, current(func(c *cluster) { c.nextProducerID = 1000 })), waits("next producer id is 1000")},
	{"and the broker is of a released version",
		brokerOf3, all(broker, withoutNodeState, current(restored)), waits("registered at offset 50")},
	{"the only voter was restored", single, all(ranWith(1), withoutNodeState, current(restored)),
		refuses("metadata log in /a is older", recoverAdvice)},

	{"the broker's directories were restored",
		brokerOf3, all(broker, current(ranAgain)), refuses("/a is an older copy", "only replica of orders-0", recoverAdvice)},
	{"from a copy of the running broker", brokerOf3, all(broker, killed, current(ranAgain)), refuses("older copy")},
	{"from a copy of a released version", brokerOf3, all(broker, withoutNodeState, current(ranAgain)), refuses("older copy")},
	{"one of them was restored", brokerOf3, all(broker, olderSecond, current()), refuses("/b is an older copy", "orders-1")},
	{"and only its sibling knows", brokerOf3, all(broker, olderSecond, current(func(c *cluster) {
		c.registration = KnownRegistration{}
	})), refuses("/b is an older copy")},
	{"there are other replicas", brokerOf3, all(broker, current(ranAgain, replicated)), serves("ours unclean", "older copy")},
	{"the operator has accepted it", brokerOf3, all(broker, olderAccepted, current(ranAgain)), serves("ours unclean", "older copy")},
	{"the broker was killed while it registered",
		brokerOf3, all(broker, killed, inBoth(func(d *Directory) { d.State.NextIncarnation = ID{95} }), current(ranAgain)), serves("ours")},
	{"another program has run and stopped",
		brokerOf3, all(broker, inBoth(func(d *Directory) { d.CleanStopEpoch = 95 }), current(ranAgain)), serves("ours")},
	{"another program has run and was killed", brokerOf3, all(broker, inBoth(func(d *Directory) {
		d.CleanStop, d.CleanStopEpoch = false, -1
	}), current(ranAgain)), serves("ours")},
	{"this version was killed, and then an older one",
		brokerOf3, all(broker, killed, inBoth(func(d *Directory) { d.LockedBy++ }), current(ranAgain)), serves("ours")},
	{"this version was killed, and then Apache Kafka", brokerOf3, all(broker, killed, current(ranByOther)), serves("ours")},
	{"Apache Kafka has registered, and failed before it loaded the logs",
		brokerOf3, all(broker, inBoth(func(d *Directory) { d.LockedBy = 0 }), current(ranByOther)), serves("ours")},
	{"a copy from before another program ran", brokerOf3, all(broker, current(ranByOther)), refuses("older copy")},
	{"a copy from the first of two runs of Apache Kafka",
		brokerOf3, all(broker, inBoth(func(d *Directory) { d.LockedBy, d.CleanStopEpoch = 0, 70 }), current(ranByOther)),
		refuses("older copy")},
	{"rm -r * has left the marker of a clean shutdown, and the node was formatted again", single,
		all(formatted, inBoth(func(d *Directory) { d.CleanStop, d.CleanStopEpoch = true, 50 }), current(newCluster)), serves("ours alone")},
	{"the second disk is not mounted",
		brokerOf3, all(broker, emptied("/b"), current()), serves("ours dir-missing", "no longer in log.dirs: /b")},
	{"the second disk was dropped", brokerOf3,
		all(broker, func(f *Facts) { f.Disks = f.Disks[:1] }, current()), serves("ours dir-missing", "/b")},
}

var (
	onItsZooKeeper = all(ranWith(), zooKeeperHas(zk.Cluster{ID: "ours", HasLog: true}))
	retention      = &metadata.ConfigRecord{
		ResourceType: int8(metadata.TopicConfig), ResourceName: "orders", Name: "retention.ms", Value: new("-1"),
	}
	anACL  = &metadata.AccessControlEntryRecord{ID: metadata.UUID{1}, Principal: "User:bob", ResourceName: "orders"}
	aUser  = &metadata.UserScramCredentialRecord{Name: "bob", Mechanism: 1, StoredKey: []byte{1}}
	aQuota = &metadata.ClientQuotaRecord{
		Entity: []metadata.QuotaEntity{{EntityType: "user", EntityName: new("bob")}}, Key: "producer_byte_rate", Value: 5,
	}
	aToken     = &metadata.DelegationTokenRecord{TokenID: "t", Owner: "User:bob", ExpirationTimestamp: 5000}
	newerTopic = &metadata.TopicRecord{Name: "newer", TopicID: metadata.UUID{0x78}}
)

var zooKeeperExamples = []example{
	{"the first broker", onZK, zooKeeperHas(zk.Cluster{}), serves("new")},
	{"the first broker with cluster.id", onZK + " cluster.id=ours", zooKeeperHas(zk.Cluster{}), serves("ours")},
	{"a later broker", onZK, zooKeeperHas(zk.Cluster{ID: "ours", HasLog: true}), serves("ours")},
	{"a restart", onZK, all(onItsZooKeeper, current()), serves("ours")},
	{"the path of another cluster", onZK, all(ranWith(), zooKeeperHas(zk.Cluster{ID: "other", HasLog: true})),
		refuses("holds cluster other", "correct zookeeper.connect")},
	{"an empty path", onZK, all(formatted, zooKeeperHas(zk.Cluster{})), refuses("has no cluster")},
	{"an empty path, with cluster.id",
		onZK + " cluster.id=ours", all(ranWith(), zooKeeperHas(zk.Cluster{})), refuses("has no cluster", recoverAdvice)},
	{"an empty path, and meta.properties deleted",
		onZK, all(ranWith(), withoutMeta, withoutNodeState, zooKeeperHas(zk.Cluster{})), refuses("has no cluster")},
	{"the log was deleted", onZK, all(ranWith(), zooKeeperHas(zk.Cluster{ID: "ours"})), refuses("no metadata log in /gregor")},
	{"restored, with the same definitions", onZK,
		all(onItsZooKeeper, current(restored, having(retention, anACL, aUser, aQuota)), copied(having(retention, anACL, aUser, aQuota))),
		serves("ours forget unclean", "has the same topics")},
	{"restored, and a topic was created since",
		onZK, all(onItsZooKeeper, current(restored, having(newerTopic)), copied()), serves("ours forget unclean", "has the same topics")},
	{"restored without a topic", onZK, all(onItsZooKeeper, current(restored), copied(having(newerTopic))),
		refuses("topic newer is missing", recoverAdvice)},
	{"restored without a topic that only a directory knows",
		onZK, all(onItsZooKeeper, in("/b", func(d *Directory) { d.Topics = []string{"last"} }), current(restored), copied()),
		refuses("topic last is missing")},
	{"restored with other replicas", onZK, all(onItsZooKeeper, current(restored), copied(replicated)), refuses("replicas of topic orders")},
	{"restored without a setting, a user and a quota",
		onZK, all(onItsZooKeeper, current(restored), copied(having(retention, aUser, aQuota))),
		refuses("the configuration of", `user "bob"`, "the quota of")},
	{"restored with a deleted ACL", onZK, all(onItsZooKeeper, current(restored, having(anACL)), copied()), refuses("of User:bob")},
	{"restored with a revoked token",
		onZK, all(onItsZooKeeper, current(restored, having(aToken)), copied()), refuses("delegation token t of User:bob")},
	{"restored with a token that has expired",
		onZK, all(onItsZooKeeper, func(f *Facts) { f.NowMs = 5001 }, current(restored, having(aToken)), copied()),
		serves("ours forget unclean", "has the same topics")},
	{"restored, and an older version has run since the copy",
		onZK, all(onItsZooKeeper, inBoth(func(d *Directory) { d.CleanStopEpoch = 120 }), current(), copied()),
		refuses("is from before the last run")},
	{"restored, and the broker has no copy", onZK, all(onItsZooKeeper, current(restored)), refuses("has no " + MetadataCopyFile)},
}

// This test checks the startup decision for each example. It also checks that every rule in the
// decision table is triggered by at least one example.
func TestEachSceneGetsItsVerdict(t *testing.T) {
	reached := map[string]bool{}
	for _, e := range slices.Concat(directoryExamples, firstStartExamples,
		quorumExamples, recoveredExamples, metadataExamples, zooKeeperExamples) {
		d := Decide(scene(t, e.properties, []change{e.facts}))
		findings := d.Warnings
		if d.Verdict != Serve {
			findings = []Finding{d.Finding}
		}
		for _, f := range findings {
			reached[f.Case] = true
		}
		said := filepath.ToSlash(fmt.Sprint(findings))
		switch {
		case d.Verdict != e.want.verdict:
			t.Errorf("%s: got %s %s, want %s", e.name, d.Verdict, said, e.want.verdict)
		case d.Verdict == Serve && describe(d.Plan) != e.want.plan:
			t.Errorf("%s: got the plan %q, want %q", e.name, describe(d.Plan), e.want.plan)
		case d.Verdict == Serve && len(findings) != len(e.want.messages):
			t.Errorf("%s: got the warnings %s, want %q", e.name, said, e.want.messages)
		case slices.ContainsFunc(e.want.messages, func(piece string) bool { return !strings.Contains(said, piece) }):
			t.Errorf("%s: got %s, want %q in it", e.name, said, e.want.messages)
		case (d.Err() != nil) != (d.Verdict == Refuse):
			t.Errorf("%s: got the error %v with the verdict %s", e.name, d.Err(), d.Verdict)
		}
	}
	for _, c := range cases {
		if !reached[c.name] {
			t.Errorf("no scene reaches the case %q", c.name)
		}
	}
}
