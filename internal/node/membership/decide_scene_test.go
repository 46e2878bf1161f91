package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

// This file has the building blocks for the test cases in decide_test.go. The node under test has
// id 1, the cluster id "ours", and the log directories /a and /b. Controller N listens at cN:9093.

// The properties of this node.
const (
	single    = "log.dirs=/a,/b"
	inQuorum  = single + " node.id=1 controller.listener.names=C listener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:PLAINTEXT "
	combined  = inQuorum + "process.roles=broker,controller listeners=PLAINTEXT://b1:9092,C://c1:9093 "
	onlyVoter = combined + "controller.quorum.voters=1@c1:9093"
	ofTwo     = onlyVoter + ",2@c2:9093"
	ofThree   = ofTwo + ",3@c3:9093"
	ofFive    = ofThree + ",4@c4:9093,5@c5:9093"
	bySelf    = combined + "controller.quorum.bootstrap.servers=c1:9093"
	byThree   = bySelf + ",c2:9093,c3:9093"
	brokerOf3 = inQuorum + "process.roles=broker listeners=PLAINTEXT://b1:9092 controller.quorum.voters=2@c2:9093,3@c3:9093,4@c4:9093"
	onZK      = single + " broker.id=1 listeners=PLAINTEXT://b1:9092 zookeeper.connect=z:2181/kafka"
)

// The ids and other values that the tests share.
var (
	thisProcess = [16]byte{0xaa}
	idA, idB    = ID{0xa}, ID{0xb}
	lastRun     = KnownRegistration{BrokerEpoch: 50, Incarnation: ID{50}}
	lastSeen    = journal.Mark{Offset: 90, Epoch: 3, TimestampMs: 1000}
	ordersID    = metadata.UUID{0x77}
	errDisk     = &fs.PathError{Op: "open", Path: "meta.properties", Err: errors.New("input/output error")}
)

// change is one setup step of a test case. It modifies the Facts that the node sees at startup.
type change func(*Facts)

func scene(t *testing.T, properties string, changes []change) Facts {
	t.Helper()
	props := map[string]string{}
	for _, line := range strings.Fields(properties) {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	v := values(t, props)
	settings, err := SettingsOf(v)
	kit.Must(t, err)
	settings.BrokerAddr = "b1:9092"
	f := Facts{Settings: settings, Process: thisProcess, Answers: map[string]Answer{}}
	f.Answers["c1:9093"] = Answer{Identity: peer.Identity{NodeID: 1, Process: thisProcess, Controller: true}}
	for _, path := range v.Directories() {
		f.Disks = append(f.Disks, emptyDirectory(v, path))
	}
	for _, c := range changes {
		c(&f)
	}
	return f
}

func emptyDirectory(v *config.Values, path string) Directory {
	isMetadataDir := !v.OnZooKeeper() && path == v.MetadataDir()
	return Directory{Path: filepath.ToSlash(path), ForLogs: slices.Contains(v.LogDirs(), path), ForMetadata: isMetadataDir}
}

// in returns a setup step that edits the log directory with the given path.
func in(path string, edit func(*Directory)) change {
	return func(f *Facts) { edit(f.Disks.first(func(d *Directory) bool { return d.Path == path })) }
}

func formatted(f *Facts) {
	for path, id := range map[string]ID{"/a": idA, "/b": idB} {
		meta := &logfile.MetaProperties{Version: 1, ClusterID: "ours", NodeID: 1, DirectoryID: id}
		if f.Settings.ZooKeeper != nil {
			meta.Version = 0
		}
		in(path, func(d *Directory) { d.Meta = meta })(f)
	}
}

// ranWith sets up the log directories as if the node had run in a static quorum with these voters
// and had stopped cleanly. The metadata log is in /a. The topic "orders" is in /a and /b.
func ranWith(voters ...int32) change {
	return func(f *Facts) {
		formatted(f)
		for i := range f.Disks[:2] {
			d := &f.Disks[i]
			d.Topics, d.CleanStop, d.CleanStopEpoch, d.LockedBy = []string{"orders"}, true, lastRun.BrokerEpoch, 100
			d.State = &NodeState{
				Sequence: 9, ClusterID: "ours", NodeID: 1, DirectoryID: d.Meta.DirectoryID, ZooKeeper: f.Settings.ZooKeeper != nil,
				Directories: []KnownDirectory{{idA, "/a", true, lastRun}, {idB, "/b", false, lastRun}},
				VotersEpoch: 3, Seen: lastSeen, NextProducerID: 2000, Registration: lastRun, ProcessID: 100, Stopped: true,
			}
			for _, id := range voters {
				d.State.Voters = append(d.State.Voters, KnownVoter{id, fmt.Sprintf("c%d:9093", id)})
			}
		}
		if f.Settings.ZooKeeper == nil {
			held := metalog.Summary{
				Used: true, EndOffset: 101, LastEpoch: 3, ClusterID: "ours", LastVoters: voters, Observer: !slices.Contains(voters, 1),
			}
			in("/a", func(d *Directory) { d.MetadataLog = held })(f)
		}
	}
}

// logNames stores the given voters in the metadata log, which makes the quorum dynamic (KIP-853).
func logNames(voters ...int32) change {
	return in("/a", func(d *Directory) {
		for _, id := range voters {
			v := journal.Voter{
				ID: id, DirectoryID: ID{byte(id)}, Endpoints: []journal.Endpoint{{Name: "C", Host: fmt.Sprint("c", id), Port: 9093}},
			}
			if id == 1 {
				v.DirectoryID = idA
			}
			d.MetadataLog.Voters = append(d.MetadataLog.Voters, v)
		}
	})
}

func emptied(path string) change {
	return in(path, func(d *Directory) { *d = Directory{Path: d.Path, ForLogs: d.ForLogs, ForMetadata: d.ForMetadata} })
}

func unreadable(path string) change {
	return all(emptied(path), in(path, func(d *Directory) { d.Err = errDisk }))
}

func all(changes ...change) change {
	return func(f *Facts) {
		for _, c := range changes {
			c(f)
		}
	}
}

func inBoth(edit func(*Directory)) change { return all(in("/a", edit), in("/b", edit)) }

var (
	withoutNodeState = inBoth(func(d *Directory) { d.State = nil })
	withoutMeta      = inBoth(func(d *Directory) { d.Meta = nil })
	// killed makes both log directories look as if the node had been stopped with kill -9.
	killed = inBoth(func(d *Directory) { d.CleanStop, d.CleanStopEpoch, d.State.Stopped = false, -1, false })
)

// answers sets what the controller with the given id reports about itself. The voters argument is
// its controller.quorum.voters. The text argument is one of:
//   - "": it is a new node.
//   - "ours": it belongs to the cluster with the id "ours".
//   - "ours+log": it also has a metadata log.
//   - "ours+past": it has partitions of that cluster, but no metadata log.
func answers(id int32, text string, voters ...int32) change {
	cluster, has, _ := strings.Cut(text, "+")
	return answersAs(id, peer.Identity{
		NodeID: id, ClusterID: cluster, Controller: true, HasLog: has == "log", HasPast: has != "", Voters: voters,
	})
}

func answersAs(id int32, who peer.Identity) change {
	return func(f *Facts) { f.Answers[fmt.Sprintf("c%d:9093", id)] = Answer{Identity: who} }
}

func fails(addr string, err error) change {
	return func(f *Facts) { f.Answers[addr] = Answer{Err: err} }
}

func silent(ids ...int32) change {
	return func(f *Facts) {
		for _, id := range ids {
			fails(fmt.Sprintf("c%d:9093", id), errors.New("connection refused"))(f)
		}
	}
}

func listened(f *Facts) { f.Listened = true }
func joined(f *Facts)   { f.Joined = "ours" }

func calledBy(c Caller) change { return func(f *Facts) { f.Callers = append(f.Callers, c) } }

func zooKeeperHas(c zk.Cluster) change { return func(f *Facts) { f.ZooKeeper = &c } }

// cluster describes a metadata image that contains this broker and the topic "orders". The topic
// has one partition in each of the broker's log directories.
type cluster struct {
	offset       int64
	registration KnownRegistration // zero: none
	// byOtherProgram means that Apache Kafka or an older gregor wrote the broker's registration.
	byOtherProgram bool
	host           string
	nextProducerID int64
	// replicas lists the replicas of the topic "orders". If it is nil, the topic does not exist.
	replicas []int32
	more     []metadata.Record
}

func (c cluster) image() *metadata.Image {
	records := []metadata.Record{&metadata.ProducerIdsRecord{NextProducerID: c.nextProducerID}}
	features := []metadata.RecordFeature{{Name: logreport.Feature, MaxSupportedVersion: 1}}
	if c.byOtherProgram {
		features = nil
	}
	if c.registration.BrokerEpoch > 0 {
		records = append(records, &metadata.RegisterBrokerRecord{
			Features: features, BrokerID: 1, BrokerEpoch: c.registration.BrokerEpoch,
			IncarnationID: metadata.UUID(c.registration.Incarnation),
			EndPoints:     []metadata.RecordEndpoint{{Name: "PLAINTEXT", Host: c.host, Port: 9092}},
			LogDirs:       []metadata.UUID{metadata.UUID(idA), metadata.UUID(idB)},
		})
	}
	if c.replicas != nil {
		records = append(records, &metadata.TopicRecord{Name: "orders", TopicID: ordersID})
		for i, dir := range []ID{idA, idB} {
			dirs := slices.Repeat([]metadata.UUID{metadata.UUID(dir)}, len(c.replicas))
			records = append(records, &metadata.PartitionRecord{
				TopicID: ordersID, PartitionID: int32(i), Replicas: c.replicas, ISR: c.replicas, Leader: 1, Directories: dirs,
			})
		}
	}
	return imageOf(c.offset, append(records, c.more...)...)
}

func clusterWith(edits []func(*cluster)) cluster {
	c := cluster{offset: 100, registration: lastRun, host: "b1", nextProducerID: 2000, replicas: []int32{1}}
	for _, edit := range edits {
		edit(&c)
	}
	return c
}

// current makes the node a member of the cluster "ours". The cluster's metadata is the same as in
// the node's last run, except for the given edits.
func current(edits ...func(*cluster)) change {
	return func(f *Facts) { f.Joined, f.HadLeader, f.Metadata = "ours", true, clusterWith(edits).image() }
}

// copied gives a broker in ZooKeeper mode a local copy of the cluster's metadata. The copy is the
// metadata of the broker's last run, with the given edits applied.
func copied(edits ...func(*cluster)) change {
	return func(f *Facts) { f.MetadataCopy = clusterWith(edits).image() }
}

func restored(c *cluster)   { c.offset, c.registration = 40, KnownRegistration{20, ID{20}} }
func ranAgain(c *cluster)   { c.registration = KnownRegistration{95, ID{95}} }
func replicated(c *cluster) { c.replicas = []int32{1, 2} }
func elsewhere(c *cluster)  { c.host = "other" }

func newCluster(c *cluster) { *c = cluster{offset: 5} }

// ranByOther changes the metadata as if this broker had since been run with Apache Kafka or with an
// older gregor.
func ranByOther(c *cluster) {
	ranAgain(c)
	c.byOtherProgram = true
}

func having(records ...metadata.Record) func(*cluster) {
	return func(c *cluster) { c.more = append(c.more, records...) }
}

// describe summarizes the fields of a plan that differ from the defaults.
func describe(p Plan) string {
	words := []string{p.ClusterID}
	if p.ClusterID == "" {
		words[0] = "new"
	}
	flags := map[string]bool{
		"alone": p.Alone, "standalone": p.Standalone, "joining": p.Joining,
		"never-voted": p.NeverVoted, "unclean": p.Unclean, "dir-missing": p.DirMissing,
		"forget": p.ForgetHistory, fmt.Sprint("old", p.OldVoters): p.OldVoters != nil,
		fmt.Sprint("newcomers", p.Newcomers): p.Newcomers != nil,
	}
	for path, id := range p.DirectoryIDs {
		flags[fmt.Sprintf("%s=%x", path, id[0])] = true
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if flags[name] {
			words = append(words, name)
		}
	}
	return strings.Join(words, " ")
}
