package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/format"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

const (
	ownCluster   = "T3BlcmF0b3JDaGVja3MwMQ"
	otherCluster = "T3BlcmF0b3JDaGVja3MwMg"
	firstSegment = "/00000000000000000000.log"
)

var ordersID = metadata.UUID{0: 1}

// disk is an in-memory file system with the log directories of stopped nodes.
type disk struct {
	*vfstest.Mem
	t *testing.T
}

func newDisk(t *testing.T) disk { return disk{vfstest.NewMem(nil), t} }

func (d disk) write(name string, content []byte) {
	kit.Must(d.t, vfs.MakeDir(d, path.Dir(name)))
	kit.Must(d.t, vfs.ReplaceFile(d, name, content, vfs.Synced))
}

func (d disk) read(name string) []byte {
	f, err := d.Open(name)
	kit.Must(d.t, err)
	defer f.Close()
	content, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	kit.Must(d.t, err)
	return content
}

// files returns the content of all files below a directory.
func (d disk) files(dir string) map[string]string {
	all := map[string]string{}
	entries, _ := d.ReadDir(dir)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			all[name] = "directory"
			maps.Copy(all, d.files(name))
		} else {
			all[name] = string(d.read(name))
		}
	}
	return all
}

// metadataLog writes a metadata log with a new cluster's bootstrap records, followed by the given
// records. Each record gets its own batch.
func (d disk) metadataLog(dir string, records ...metadata.Record) {
	var segment []byte
	all := controller.BootstrapRecords()
	for _, r := range records {
		all = append(all, metadata.Versioned{Record: r, Version: r.MaxVersion()})
	}
	for i, r := range all {
		b, err := journal.Encode(1, int64(i), int64(1000+i), [][]byte{r.Append(nil)})
		kit.Must(d.t, err)
		segment = append(segment, b...)
	}
	d.write(dir+firstSegment, segment)
	d.write(dir+"/quorum-state", []byte(`{"leaderEpoch":1,"currentVoters":[{"voterId":1},{"voterId":2},{"voterId":3}]}`))
}

func orders(leader int32, replicas ...int32) []metadata.Record {
	return []metadata.Record{
		&metadata.TopicRecord{Name: "orders", TopicID: ordersID},
		&metadata.PartitionRecord{
			TopicID: ordersID, Replicas: replicas, ISR: replicas, Leader: leader, Directories: make([]metadata.UUID, len(replicas)),
		},
	}
}

// partition writes a log of the topic orders with one record.
func (d disk) partition(dir string) {
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(1, nil, []byte("record"))
	d.write(dir+firstSegment, b.Build())
	d.write(dir+"/partition.metadata", []byte("version: 0\ntopic_id: "+ordersID.String()))
}

// node creates a node's log directory, with a metadata log and a replica of the topic "orders".
func (d disk) node(dir, clusterID string, id int32) {
	kit.Must(d.t, logfile.Format(d, dir, clusterID, id))
	d.write(dir+"/.lock", []byte("1\n\n"))
	d.metadataLog(dir+"/"+metalog.TopicDir, orders(1, 1, 2)...)
	d.partition(dir + "/orders-0")
}

// options returns the recovery options for voter 1 of three, whose log directory is /1. All
// connections to other nodes are refused.
func (d disk) options(from ...string) Options {
	v, _, err := config.ParseBroker(map[string]string{
		"process.roles": "broker,controller", "node.id": "1", "log.dirs": "/1", "controller.listener.names": "CONTROLLER",
		"listeners":                "PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:11",
		"controller.quorum.voters": "1@127.0.0.1:11,2@127.0.0.1:12,3@127.0.0.1:13",
	})
	kit.Must(d.t, err)
	return Options{Config: v, From: from, FS: d.Mem, Dial: func(context.Context, string) (net.Conn, error) {
		return nil, errors.New("connection refused")
	}}
}

func recoverWith(ctx context.Context, o Options) error {
	p, err := Prepare(ctx, o)
	if err != nil {
		return err
	}
	return p.Execute(ctx, io.Discard)
}

func textOf(p *Plan) string {
	var b strings.Builder
	p.Print(&b)
	return b.String()
}

func expectText(t *testing.T, text string, pieces ...string) {
	t.Helper()
	for _, piece := range pieces {
		if !strings.Contains(filepath.ToSlash(text), filepath.ToSlash(piece)) {
			t.Errorf("want %q in:\n%s", piece, text)
		}
	}
}

func (d disk) ownLog() *rebuild.Copy {
	c, err := loadMetadataLog(d, "/1/"+metalog.TopicDir, rebuild.Replaced, "")
	kit.Must(d.t, err)
	return c
}

func TestADryRunAndAnExportWriteNothing(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.node("/2", ownCluster, 2)
	before := d.files("/")
	o := d.options("/2")
	p, err := Prepare(t.Context(), o)
	kit.Must(t, err)
	_, err = Export(o)
	kit.Must(t, err)
	if after := d.files("/"); !maps.Equal(before, after) {
		t.Errorf("the files have changed from\n%q\nto\n%q", before, after)
	}
	expectText(t, textOf(p), "No answer from node 2 at 127.0.0.1:12: connection refused.", "Not seen: voter 3.", "add voters 2, 3")
}

func TestACrashLeavesTheOldMetadataOrTheNewAndTheNextRunEnds(t *testing.T) {
	for name, setUp := range map[string]func(disk){
		"a surviving voter": func(d disk) { d.node("/1", ownCluster, 1) },
		"an empty disk":     func(disk) {},
		"a cluster of its own": func(d disk) {
			kit.Must(t, logfile.Format(d, "/1", otherCluster, 1))
			d.metadataLog("/1/" + metalog.TopicDir)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for steps, isDone := 0, false; !isDone; steps++ {
				d := newDisk(t)
				d.node("/2", ownCluster, 2)
				setUp(d)
				old := d.files("/1")["/1/"+metalog.TopicDir+firstSegment]
				o, left := d.options("/2"), steps
				o.FS = &vfs.Fault{FS: d.Mem, Hook: func(op vfs.Op, name string) error {
					if op.Changes() && !strings.HasSuffix(name, ".lock") {
						left--
					}
					if left < 0 {
						return vfs.ErrFault
					}
					return nil
				}}
				isDone = recoverWith(t.Context(), o) == nil
				for seed := range uint64(4) {
					after := disk{d.Crash(rand.New(rand.NewPCG(seed, uint64(steps)))), t}
					after.expectUsable(old, isDone)
					if t.Failed() {
						t.Fatalf("that was after %d steps, with seed %d", steps, seed)
					}
				}
			}
		})
	}
}

// expectUsable checks node 1's directory after a crash during a metadata recovery, and again after
// repeating the recovery. The old argument is the content of the original metadata segment, which
// must have been preserved.
func (d disk) expectUsable(old string, wasDone bool) {
	t := d.t
	if meta, _ := logfile.ReadMetaProperties(d, "/1"); meta != nil && meta.ClusterID == ownCluster {
		c := d.ownLog()
		isNew := c.Image.Offset() > 1e8
		if c.Image.Topic("orders") == nil || len(c.Damage) > 0 || isNew != (len(c.Voters) == 1) || isNew && len(c.FormerVoters) != 2 {
			t.Errorf("the node would start with offset %d, voters %v and %v, damage %q",
				c.Image.Offset(), c.Voters, c.FormerVoters, c.Damage)
		}
	}
	if err := recoverWith(t.Context(), d.options("/2")); wasDone && !errors.Is(err, ErrNotNeeded) ||
		err != nil && !errors.Is(err, ErrNotNeeded) {
		t.Errorf("the second run returned %v; the first was done: %v", err, wasDone)
		return
	}
	meta, err := logfile.ReadMetaProperties(d, "/1")
	kit.Must(t, err)
	m, err := raft.OpenMember(raft.ObserverOptions{
		Options: raft.Options{FS: d.Mem, Dir: "/1", NodeID: 1, DirectoryID: meta.DirectoryID, Dial: d.options().Dial},
	})
	kit.Must(t, err)
	status, voters := m.Status(), m.Voters()
	kit.Must(t, m.Close())
	if meta.ClusterID != ownCluster || status.StartOffset < 1e8 || len(voters) != 1 ||
		voters[0].DirectoryID != meta.DirectoryID || d.ownLog().Image.Topic("orders") == nil {
		t.Errorf("got %+v, %+v and voters %+v; want the recovered log of the only voter", meta, status, voters)
	}
	isAside := false
	for name, content := range d.files("/1") {
		isAside = isAside || strings.Contains(name, "-stray/") && content == old
	}
	if old != "" && !isAside {
		t.Errorf("the old log is not set aside")
	}
}

func TestRefusalsSayWhyAndChangeNothing(t *testing.T) {
	lock := func(dir string) func(disk) {
		return func(d disk) {
			_, err := d.Lock(dir + "/.lock")
			kit.Must(t, err)
		}
	}
	exported := func(change func([]byte) []byte) func(disk) {
		return func(d disk) {
			data, err := Export(d.options())
			kit.Must(t, err)
			d.write("/file", change(data))
		}
	}
	for name, c := range map[string]struct {
		setUp func(disk)
		from  string
		want  string
	}{
		"this node runs":         {lock("/1"), "/2", "/1 is held by"},
		"a source runs":          {lock("/2"), "/2", "/2 is held by"},
		"the node of a log runs": {lock("/2"), "/2/" + metalog.TopicDir, "/2 is held by"},
		"no such source":         {func(disk) {}, "/typo", "no such file or directory"},
		"another cluster":        {func(d disk) { d.node("/3", otherCluster, 3) }, "/3", "two clusters cannot be merged"},
		"another node's disk":    {func(d disk) { d.node("/1", ownCluster, 3) }, "/2", "belongs to node 3, but this is node 1"},
		"partitions of nobody": {func(d disk) {
			kit.Must(t, d.Remove("/2/meta.properties"))
		}, "/2", "which broker its partitions belong to"},
		"a broker on ZooKeeper": {func(d disk) {
			d.write("/2/meta.properties", []byte("version=0\nbroker.id=2\ncluster.id=x"))
		}, "/2", "uses ZooKeeper"},
		"any file":       {func(disk) {}, "/2/meta.properties", "neither a file of --export"},
		"half an export": {exported(func(b []byte) []byte { return b[:len(b)/2] }), "/file", "incomplete or damaged"},
		"a later version exports": {
			exported(func(b []byte) []byte { return bytes.Replace(b, []byte("1"), []byte("2"), 1) }), "/file", "another version",
		},
		"a log that contradicts itself": {func(d disk) {
			d.metadataLog("/2/"+metalog.TopicDir, &metadata.RemoveTopicRecord{TopicID: ordersID})
		}, "/2", "records that this version cannot apply"},
		"meta.properties was written again": {func(d disk) {
			kit.Must(t, membership.WriteNodeState(d, "/1", &membership.NodeState{ClusterID: otherCluster, NodeID: 1}))
		}, "/2", "delete that file, and the old ids count again"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(t)
			d.node("/1", ownCluster, 1)
			d.node("/2", ownCluster, 2)
			c.setUp(d)
			before := d.files("/")
			p, err := Prepare(t.Context(), d.options(c.from))
			expectText(t, fmt.Sprint(err), c.want)
			if p.Execute(t.Context(), io.Discard) == nil || !maps.Equal(before, d.files("/")) {
				t.Errorf("the plan of a refusal was executed")
			}
		})
	}
}

func TestAClusterWithoutTopicsIsRecoveredOnlyIfABrokerWasSeen(t *testing.T) {
	d := newDisk(t)
	kit.Must(t, logfile.Format(d, "/1", ownCluster, 1))
	onlyController := d.options()
	var err error
	onlyController.Config, err = onlyController.Config.Set(map[string]string{
		"process.roles": "controller", "listeners": "CONTROLLER://127.0.0.1:11",
	})
	kit.Must(t, err)
	if _, err := Prepare(t.Context(), onlyController); !errors.Is(err, errNoSource) {
		t.Errorf("got %v on a controller, want %v", err, errNoSource)
	}
	p, err := Prepare(t.Context(), d.options())
	kit.Must(t, err)
	expectText(t, textOf(p), "NO TOPIC WAS FOUND")
}

func TestUsersOfAFormatStepSurviveARecoveryWithoutMetadata(t *testing.T) {
	d := newDisk(t)
	kit.Must(t, logfile.Format(d, "/1", ownCluster, 1))
	first, err := format.FirstRecords(metadata.MaxMetadataVersion, nil,
		[]*metadata.UserScramCredentialRecord{{Name: "admin", Mechanism: 1}})
	kit.Must(t, err)
	kit.Must(t, metalog.Format(d, "/1", nil, first, 0))
	kit.Must(t, logfile.Format(d, "/2", ownCluster, 2))
	d.partition("/2/orders-0")
	kit.Must(t, recoverWith(t.Context(), d.options("/2")))
	if image := d.ownLog().Image; image.ScramCredential(1, "admin") == nil || image.Topic("orders") == nil {
		t.Errorf("want the user admin and the topic orders")
	}
}

func TestABrokerOfAnOlderVersionHasSeenItsOwnLog(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.node("/2", ownCluster, 2)
	d.metadataLog("/2/"+metalog.TopicDir, append(orders(1, 1, 2), &metadata.NoOpRecord{})...)
	d.write("/2/"+metalog.TopicDir+"/quorum-state", []byte(`{"gregorObserver":true}`))
	const segment = "/1/" + metalog.TopicDir + firstSegment
	own, err := journal.Encode(7, d.ownLog().Image.Offset()+1, 9000,
		slices.Repeat([][]byte{metadata.Versioned{Record: &metadata.NoOpRecord{}}.Append(nil)}, 9))
	kit.Must(t, err)
	d.write(segment, append(d.read(segment), own...))
	p, err := Prepare(t.Context(), d.options("/2"))
	kit.Must(t, err)
	expectText(t, textOf(p), "Take the metadata from /2/", "not the history that node 2 saw")
}

func TestASecondMetadataLogOfTheNodeIsASourceAndIsMentioned(t *testing.T) {
	d := newDisk(t)
	d.node("/other", ownCluster, 1)
	o := d.options()
	var err error
	o.Config, err = o.Config.Set(map[string]string{"log.dirs": "/1,/other"})
	kit.Must(t, err)
	p, err := Prepare(t.Context(), o)
	kit.Must(t, err)
	var said strings.Builder
	kit.Must(t, p.Execute(t.Context(), &said))
	expectText(t, textOf(p)+said.String(), "/1: empty or missing", "Take the metadata from /other/", "Set metadata.log.dir=/1 ")
}

func TestAPlanIsNotExecutedAfterTheNodeHasRun(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	p, err := Prepare(t.Context(), d.options())
	kit.Must(t, err)
	d.metadataLog("/1/"+metalog.TopicDir, append(orders(1, 1), &metadata.NoOpRecord{})...)
	if err := p.Execute(t.Context(), io.Discard); !errors.Is(err, ErrRunning) {
		t.Errorf("got %v, want %v", err, ErrRunning)
	}
}

func TestAControllerThatCannotBeAskedIsNotTakenForStopped(t *testing.T) {
	serving := func(serve func(net.Conn)) peer.Dialer {
		return func(context.Context, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, server) }()
			go serve(server)
			return client, nil
		}
	}
	for name, c := range map[string]struct {
		dial peer.Dialer
		want string
	}{
		"it requires TLS": {
			serving(func(c net.Conn) {
				_, _ = c.Write(bytes.Repeat([]byte{0x15, 3, 3, 0, 2, 2, 50}, 4))
			}), "cannot be asked whether it leads",
		},
		"it is paused": {serving(func(net.Conn) {}), "cannot be asked whether it leads"},
		"its machine is off": {func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}, "No answer from node 2"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDisk(t)
				d.node("/1", ownCluster, 1)
				o := d.options()
				o.Dial = c.dial
				p, err := Prepare(t.Context(), o)
				expectText(t, fmt.Sprint(textOf(p), err), c.want)
			})
		})
	}
}

func TestDamageIsToldFromATornWrite(t *testing.T) {
	const segment = "/1/" + metalog.TopicDir + firstSegment
	for name, c := range map[string]struct {
		change    func([]byte) []byte
		isDamaged bool
	}{
		"torn": {func(b []byte) []byte { return append(b, 0, 0, 0, 0, 0, 0, 0, 9) }, false},
		"damaged": {func(b []byte) []byte {
			b[bytes.Index(b, []byte("orders"))]++
			return b
		}, true},
	} {
		d := newDisk(t)
		d.node("/1", ownCluster, 1)
		d.write(segment, c.change(d.read(segment)))
		p, err := Prepare(t.Context(), d.options())
		kit.Must(t, err)
		text := textOf(p)
		if strings.Contains(text, "the best copy is damaged") != c.isDamaged || strings.Contains(text, "Add topic orders") != c.isDamaged {
			t.Errorf("%s: got\n%s", name, text)
		}
	}
}

func TestAnExportSaysWhatItsDirectoriesSay(t *testing.T) {
	source := newDisk(t)
	source.node("/1", ownCluster, 1)
	var said strings.Builder
	kit.Must(t, ExportTo(source.options(), "/file", &said))
	expectText(t, said.String(), "with 1 partition", "with 1 topic", "credentials")
	expectText(t, fmt.Sprint(ExportTo(source.options(), "/1/meta.properties", &said)), "exists already")

	d := newDisk(t)
	d.write("/file", source.read("/file"))
	kit.Must(t, recoverWith(t.Context(), d.options("/file")))
	if p := d.ownLog().Image.Partition("orders", 0); p == nil || !slices.Equal(p.Replicas, []int32{1, 2}) {
		t.Errorf("the partition is %+v, want that of the export", p)
	}
}

func TestRemovalKeepsWhatTheClusterMayNeed(t *testing.T) {
	const (
		stray  = "/1/orders-0.00000000000000000000000000000001-stray"
		oldLog = "/1/" + metalog.TopicDir + ".00000000000000000000000000000002-stray"
	)
	deletion := &metadata.RemoveTopicRecord{TopicID: ordersID}
	padding := slices.Repeat([]metadata.Record{&metadata.NoOpRecord{}}, 5)
	for name, c := range map[string]struct {
		current, old []metadata.Record // nil: there is no such log
		kept         []string
		want         string
	}{
		"a deleted topic":            {append(orders(1, 1), deletion), orders(1, 1), nil, "Its topic was deleted"},
		"a moved partition":          {orders(2, 2), nil, nil, "Other brokers serve"},
		"an unknown topic":           {padding, nil, nil, "THIS MAY BE ITS ONLY COPY"},
		"a partition without leader": {orders(-1, 2), nil, []string{stray}, "has no leader"},
		"a log that comes back":      {orders(1, 1), nil, []string{stray}, "comes back"},
		"a forgotten topic":          {padding, orders(1, 1), []string{stray, oldLog}, "has not deleted"},
		"no metadata":                {nil, orders(1, 1), []string{stray, oldLog}, "no current metadata"},
		"a longer metadata log":      {orders(2, 2), append(orders(2, 2), padding...), []string{oldLog}, "later metadata"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(t)
			kit.Must(t, logfile.Format(d, "/1", ownCluster, 1))
			_, err := d.Lock("/1/.lock")
			kit.Must(t, err)
			d.partition(stray)
			if c.current != nil {
				d.metadataLog("/1/"+metalog.TopicDir, c.current...)
			}
			if c.old != nil {
				d.metadataLog(oldLog, c.old...)
			}
			p, err := PrepareRemoval(d.options())
			expectText(t, textOf(p), c.want)
			if err == nil {
				kit.Must(t, p.Execute(t.Context(), io.Discard))
			}
			if left := slices.DeleteFunc([]string{stray, oldLog},
				func(dir string) bool { return !vfs.Exists(d, dir) }); !slices.Equal(left, c.kept) {
				t.Errorf("left are %q, want %q", left, c.kept)
			}
		})
	}
}

// The metadata was recovered without looking at broker 1's log of a partition, and that log is now
// a stray directory. It may be the only replica or the most complete one, so the cleanup after the
// recovery must keep it.
func TestRemovalKeepsAStrayLogThatARecoveryHasNotSeen(t *testing.T) {
	const stray = "/1/orders-0.00000000000000000000000000000001-stray"
	for name, records := range map[string][]metadata.Record{"the topic is on another broker": orders(2, 2), "the topic is unknown": nil} {
		d := newDisk(t)
		kit.Must(t, logfile.Format(d, "/1", ownCluster, 1))
		d.metadataLog("/1/"+metalog.TopicDir, records...)
		kit.Must(t, recoverWith(t.Context(), d.options()))
		own := d.ownLog().Image
		if records != nil {
			elected := &metadata.PartitionChangeRecord{TopicID: ordersID, Leader: 2, LeaderRecoveryState: -1}
			b, err := journal.Encode(own.Epoch(), own.Offset()+1, 2000, [][]byte{metadata.Versioned{Record: elected}.Append(nil)})
			kit.Must(t, err)
			d.write(fmt.Sprintf("/1/%s/%020d.log", metalog.TopicDir, own.Offset()+1), b)
		}
		d.partition(stray)
		p, err := PrepareRemoval(d.options())
		if err == nil {
			kit.Must(t, p.Execute(t.Context(), io.Discard))
		}
		if !vfs.Exists(d, stray) || !strings.Contains(textOf(p), "a recovery may not have seen it") {
			t.Errorf("%s: want the log kept, got\n%s", name, textOf(p))
		}
	}
}

func TestRemovalKeepsAStrayLogThatHasLostItsID(t *testing.T) {
	const stray = "/1/orders-0.00000000000000000000000000000001-stray"
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.partition(stray)
	d.write(stray+"/partition.metadata", nil)
	d.write(stray+"/gregor-set-aside.json", []byte(`{"topic":"orders","comesBack":true,"lostId":"write the id"}`))
	p, err := PrepareRemoval(d.options())
	expectText(t, fmt.Sprint(textOf(p), err), "KEPT: write the id", "nothing is removed")
}

func TestRemovalKeepsAMetadataLogThatItCannotRead(t *testing.T) {
	const oldLog = "/1/" + metalog.TopicDir + ".00000000000000000000000000000002-stray"
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.metadataLog(oldLog, &metadata.RemoveTopicRecord{TopicID: ordersID})
	p, err := PrepareRemoval(d.options())
	expectText(t, fmt.Sprint(textOf(p), err), "KEPT: it cannot be read", "nothing is removed")
}

func TestThePlanNamesASourceThatWouldLeadBesideThisNode(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.node("/2", ownCluster, 2)
	d.write("/2/"+metalog.TopicDir+"/quorum-state", []byte(`{"leaderEpoch":1,"currentVoters":[{"voterId":2}]}`))
	p, err := Prepare(t.Context(), d.options("/2"))
	kit.Must(t, err)
	expectText(t, textOf(p), "node 2 is the only voter of /2/"+metalog.TopicDir)
}

// The controller was reformatted, and the only sign of that is a topic that is on a broker's disk
// but not in the metadata. ACLs may be missing too. With allow.everyone.if.no.acl.found=true, the
// recovery plan must warn that the cluster is open to every client.
func TestACopyThatLacksTopicsOfTheDirectoriesMayLackACLs(t *testing.T) {
	d := newDisk(t)
	kit.Must(t, logfile.Format(d, "/1", ownCluster, 1))
	d.metadataLog("/1/" + metalog.TopicDir)
	kit.Must(t, logfile.Format(d, "/2", ownCluster, 2))
	d.partition("/2/orders-0")
	o := d.options("/2")
	var err error
	o.Config, err = o.Config.Set(map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
	})
	kit.Must(t, err)
	p, err := Prepare(t.Context(), o)
	kit.Must(t, err)
	expectText(t, textOf(p), "IS OPEN TO EVERY CLIENT")
}
