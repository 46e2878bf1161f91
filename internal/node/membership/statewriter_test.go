package membership

import (
	"log/slog"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

// idleJournal is a fake metadata log that has never heard from a leader.
type idleJournal struct{ journal.Journal }

func (idleJournal) Status() journal.Status { return journal.Status{LeaderCommitted: -1} }

func surveyOf(t *testing.T, disk vfs.FS) Disks {
	t.Helper()
	return SurveyDisks(disk, values(t, map[string]string{"log.dirs": "/a"}))
}

// startStateWriter returns the writer of gregor-node.json for a broker that has opened the log
// directory /a. Every call uses the same process id, like a broker that restarts in a container.
func startStateWriter(t *testing.T, disk vfs.FS) *stateWriter {
	t.Helper()
	m := &Member{
		o: Options{Disk: disk, Logger: slog.New(slog.DiscardHandler)}, id: Identity{ClusterID: "ours", NodeID: 1},
		facts: Facts{Disks: surveyOf(t, disk)}, history: newHistory(),
	}
	m.journal.Store(new(journal.Journal(idleJournal{})))
	lock, err := disk.Lock(logfile.LockPath("/a"))
	kit.Must(t, err)
	kit.Must(t, lock.Close())
	k := newStateWriter(m)
	k.logDirs = func() []logdirs.Dir { return []logdirs.Dir{{Path: "/a", ID: idA}} }
	k.image = func() *metadata.Image { return imageOf(0) }
	return k
}

// killedBroker returns the disk of a broker that registered with the controller and was then
// killed.
func killedBroker(t *testing.T) *vfstest.Mem {
	t.Helper()
	disk := vfstest.NewMem(time.Now)
	kit.Must(t, logfile.FormatAs(disk, "/a", "ours", 1, idA))
	k := startStateWriter(t, disk)
	k.registering(lastRun.Incarnation)
	k.registered(lastRun)
	k.write()
	if !isOlderThan(t, disk, ID{95}) {
		t.Fatal("got no older copy for a registration that the directory has never seen")
	}
	return disk
}

func isOlderThan(t *testing.T, disk vfs.FS, incarnation ID) bool {
	t.Helper()
	image := clusterWith([]func(*cluster){func(c *cluster) { c.registration = KnownRegistration{95, incarnation} }}).image()
	return len(surveyOf(t, disk).OlderCopies(1, image)) > 0
}

func TestRegistrationOnAFullDiskMakesNoOlderCopy(t *testing.T) {
	disk := killedBroker(t)
	k := startStateWriter(t, disk)
	disk.SetLimit(1)
	k.registering(ID{94})
	k.registering(ID{95})
	if state := surveyOf(t, disk).state(); state.Registration != lastRun || state.NextIncarnation != lastRun.Incarnation {
		t.Fatalf("got the node state %+v, want that of the last run", state)
	}
	if isOlderThan(t, disk, ID{95}) {
		t.Error("the directory counts as older than its own registration")
	}
}

// A slow controller commits a registration after the broker has already restarted with a new
// incarnation id. The broker must still recognize that registration as its own. Otherwise it would
// conclude that its log directory was restored from an older backup.
func TestLateRegistrationMakesNoOlderCopy(t *testing.T) {
	disk := killedBroker(t)
	for _, incarnation := range []ID{{95}, {96}, {97}} {
		startStateWriter(t, disk).registering(incarnation)
	}
	if isOlderThan(t, disk, ID{95}) {
		t.Error("the directory counts as older than its own registration")
	}
	if !isOlderThan(t, disk, ID{98}) {
		t.Error("got no older copy for a registration that the directory has never seen")
	}
}

func TestRevokedTokenIsWorthACopy(t *testing.T) {
	delta := metadata.NewDelta(imageOf(5, aToken))
	kit.Must(t, delta.Apply(&metadata.RemoveDelegationTokenRecord{TokenID: aToken.TokenID}))
	if delta.IsEmpty() || !changesDefinitions(delta) {
		t.Error("got no new copy of the metadata")
	}
}

func TestChangedFileOfABrokerIsWorthACopy(t *testing.T) {
	with := func(feature string) metadata.Record {
		return &metadata.RegisterBrokerRecord{BrokerID: 7, Features: []metadata.RecordFeature{{Name: feature}}}
	}
	for feature, want := range map[string]bool{"same": false, "other": true} {
		delta := metadata.NewDelta(imageOf(5, with("same")))
		kit.Must(t, delta.Apply(with(feature)))
		if got := changesDefinitions(delta); got != want {
			t.Errorf("a copy after the %s registration: got %t", feature, got)
		}
	}
}
