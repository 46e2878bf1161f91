package membership

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/format"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

// This file collects what a starting node can learn from its disks, other nodes and the metadata.
// It passes these facts to Decide, and then continues, waits or refuses to start.

const (
	// listenForCallers is how long a sole voter waits for requests from an existing cluster before
	// it creates a new cluster. That is enough for a node 300 ms away to open a connection, because
	// such a node tries again after refusedPause.
	listenForCallers = 700 * time.Millisecond
	// listenToCallers is how much longer the voter waits while a connection is open. With TLS and
	// SCRAM, the caller needs seven more round trips to say who it is.
	listenToCallers = 3 * time.Second
	// surveyAgain is how often a waiting node reads its directories again, in case a disk was
	// mounted meanwhile.
	surveyAgain = 2 * time.Second
	// firstPoll and slowestPoll are the shortest and the longest interval at which a starting node
	// checks whether it may continue. Each metadata commit triggers a check too. Polling is still
	// needed, because the triggered check may run before the commit has been applied.
	firstPoll, slowestPoll = 200 * time.Microsecond, 250 * time.Millisecond
)

// decide repeats the startup checks of [Decide] until they allow the node to continue. It returns
// an error if they refuse the start, or if ctx ends. Before each attempt it calls the refresh
// function, which must update m.facts.
func (m *Member) decide(ctx context.Context, refresh func()) error {
	nextWarning, lastCase := time.Now().Add(warnAfter), ""
	defer m.waits.end()
	for polls := 0; ; polls++ {
		refresh()
		m.facts.Answers, m.facts.Callers = m.peers.known()
		m.facts.NowMs = m.o.Now().UnixMilli()
		d := Decide(m.facts)
		m.warnOnce(d.Warnings)
		m.noteWarnings(cases, d.Warnings)
		switch d.Verdict {
		case Serve:
			m.plan = d.Plan
			return nil
		case Refuse:
			return d.Err()
		}
		m.waits.begin(awaited(m.facts), d.Finding.String())
		m.peers.ask(d.Ask)
		if d.Case != lastCase && time.Until(nextWarning) > warnAfter {
			nextWarning = time.Now().Add(warnAfter)
		}
		lastCase = d.Case
		if time.Since(nextWarning) >= m.distanceAllowance(d.Ask) {
			m.warn(d.Finding)
			nextWarning = time.Now().Add(warnInterval)
		}
		select {
		case <-m.news:
		case <-m.history.news:
			polls = 0
		case <-time.After(backoff.Doubled(firstPoll, slowestPoll, polls)):
		case <-ctx.Done():
			return fmt.Errorf("the start ended while %s: %w", d.Cause, ctx.Err())
		}
	}
}

// distanceAllowance returns how much later than usual a waiting node warns, because other nodes are
// far away. A healthy start opens a few connections in a row, and each takes as long as a Hello.
func (m *Member) distanceAllowance(asked []Peer) time.Duration {
	const longest = 10 * time.Second
	if !newSituation(m.facts).allTried(asked) {
		return longest // A Hello to a silent node fails after helloTimeout.
	}
	slowest := m.joiningTook
	for _, a := range m.facts.Answers {
		if a.Err == nil {
			slowest = max(slowest, a.Took)
		}
	}
	return min(4*slowest, longest)
}

func (m *Member) warnOnce(findings []Finding) {
	for _, f := range findings {
		if !m.warned[f] {
			m.warned[f] = true
			m.warn(f)
		}
	}
}

func (m *Member) warn(f Finding) {
	if f.Action == "" {
		m.o.Logger.Warn(f.Cause)
		return
	}
	m.o.Logger.Warn(f.Cause, "action", f.Action)
}

// JoinQuorum finds out which cluster this node belongs to, and may wait for other nodes. It writes
// nothing.
func (m *Member) JoinQuorum(ctx context.Context) error {
	surveyed := time.Now()
	listening, stopListening := context.WithCancel(ctx)
	defer stopListening()
	var listened atomic.Bool
	server := m.startupServer
	m.background.Go(func() {
		server.awaitCallers(listening)
		listened.Store(listening.Err() == nil)
		wake.Up(m.news)
	})
	err := m.decide(ctx, func() {
		m.facts.Listened = m.facts.Listened || listened.Load()
		if time.Since(surveyed) >= surveyAgain {
			m.facts.Disks, surveyed = SurveyDisks(m.o.Disk, m.o.Live.Load()), time.Now()
			m.reportDisks()
		}
	})
	if err != nil {
		return err
	}
	clusterID := m.plan.ClusterID
	if m.facts.Settings.Callable && newSituation(m.facts).foundsAlone() {
		m.founding.Store(&founding{at: time.Now(), inventedID: clusterID == "", callers: make(chan lateCaller, 1)})
	}
	if clusterID == "" {
		clusterID = ident.NewUUID().String()
		if !m.plan.Alone && !m.plan.Standalone {
			m.o.Logger.Info("created the id of a new cluster", "cluster_id", clusterID)
		}
	}
	m.joined(clusterID)
	return nil
}

// joined records the id of the cluster that this node has decided to join.
func (m *Member) joined(clusterID string) {
	m.id.ClusterID, m.facts.Joined, m.facts.Settings.NodeID = clusterID, clusterID, m.id.NodeID
	m.updateIdentity(func(who *peer.Identity) { who.NodeID, who.Newcomers = m.id.NodeID, m.plan.Newcomers })
}

// DirsLocked must be called after this process has locked its directories. It formats the metadata
// directory if that is new.
func (m *Member) DirsLocked() error {
	m.stateWriter = newStateWriter(m)
	// SecondCluster records in gregor-node.json that this node created a new cluster although one
	// already existed. The startup checks have passed, so that conflict is resolved.
	m.stateWriter.change(func(state *NodeState) { state.SecondCluster = false })
	if m.facts.Settings.ZooKeeper != nil {
		m.updateIdentity(func(who *peer.Identity) { who.ClusterID = m.id.ClusterID })
		return nil
	}
	dir := m.o.Live.Load().MetadataDir()
	meta, err := logfile.ReadMetaProperties(m.o.Disk, dir)
	if err == nil && meta == nil {
		meta, err = m.formatMetadataDir(dir)
	}
	if err == nil && meta.DirectoryID == [16]byte{} { // Apache Kafka before 3.7 wrote no directory id.
		meta.DirectoryID = ident.NewUUID()
		err = logfile.FormatAs(m.o.Disk, dir, m.id.ClusterID, m.id.NodeID, meta.DirectoryID)
	}
	if err != nil {
		return ExplainDir(err, "metadata.log.dir")
	}
	// Announce the cluster id only now that it is on disk. Other nodes adopt the id from Hello
	// responses. If this node were killed between announcing and storing the id, it would generate
	// another id at its next start, and leave those nodes with an id that no controller has.
	m.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.DirectoryID = m.id.ClusterID, meta.DirectoryID })
	m.stateWriter.metadataDir = logdirs.Dir{Path: dir, ID: meta.DirectoryID}
	if m.plan.OldVoters != nil {
		m.stateWriter.keepOldVoters(newSituation(m.facts).own, m.plan.OldVoters)
	}
	return nil
}

func (m *Member) formatMetadataDir(dir string) (*logfile.MetaProperties, error) {
	var err error
	if m.plan.Standalone {
		at := m.o.Listeners.AdvertisedController()[0]
		self := format.InitialVoter{ID: m.id.NodeID, Host: at.Host, Port: uint16(at.Port), DirectoryID: ident.NewUUID()}
		err = format.Directory(m.o.Disk, m.o.Live.Load(), dir, m.id.ClusterID, m.id.NodeID, []format.InitialVoter{self}, nil)
		m.o.Logger.Info("started a new cluster, because controller.quorum.bootstrap.servers names only this node",
			"cluster_id", m.id.ClusterID)
	} else {
		err = logfile.FormatAs(m.o.Disk, dir, m.id.ClusterID, m.id.NodeID, m.plan.DirectoryIDs[newSituation(m.facts).own.Path])
	}
	if err != nil {
		return nil, err
	}
	m.formatUnusedDirs()
	return logfile.ReadMetaProperties(m.o.Disk, dir)
}

// formatUnusedDirs formats the other entries of log.dirs at the first start of a dedicated
// controller. gregor does not use them, but Apache Kafka would refuse to start with an unformatted
// entry. Nothing is formatted if the metadata log is outside log.dirs, because log.dirs may then be
// the default path, which other nodes on the machine share.
func (m *Member) formatUnusedDirs() {
	v := m.o.Live.Load()
	if v.Roles().Broker || m.facts.Disks.withPast() != nil || len(v.Directories()) > len(v.LogDirs()) {
		return
	}
	for _, d := range m.facts.Disks {
		if d.ForMetadata || !d.isEmpty() {
			continue
		}
		if err := logfile.Format(m.o.Disk, d.Path, m.id.ClusterID, m.id.NodeID); err != nil {
			m.o.Logger.Warn("cannot format a directory of log.dirs; this controller does not need it, but Apache Kafka would",
				"dir", d.Path, "error", err.Error())
		}
	}
}

// AwaitMetadata waits until a broker has the current metadata. It then checks that metadata against
// what the broker recorded in gregor-node.json during earlier runs. If it returns nil, the broker
// may open its logs as [Member.Plan] describes. A dedicated controller does not wait.
//
// The image function must return the metadata that the node has applied so far.
func (m *Member) AwaitMetadata(ctx context.Context, image func() *metadata.Image) error {
	m.stateWriter.image = image
	m.catchUpTarget = -1
	err := m.decide(ctx, func() {
		applied := image()
		hasCaughtUp := m.hasCaughtUp(applied)
		m.facts.HadLeader, m.facts.Metadata, m.facts.OtherHistory = m.catchUpTarget >= 0, nil, m.history.differs()
		if hasCaughtUp {
			m.facts.Metadata = applied
			m.facts.Changed = m.facts.Disks.changed(m.o.Disk, m.Hello().DirectoryID)
			m.readMetadataCopyIfNeeded()
		}
	})
	if err != nil {
		return err
	}
	if m.plan.ForgetHistory {
		m.history.forget()
	}
	// Update gregor-node.json only now that the metadata has passed the startup checks. A refused
	// start must leave the file unchanged, so that the next start finds the same mismatch.
	m.stateWriter.accept(newSituation(m.facts), m.plan)
	m.facts.Metadata, m.facts.MetadataCopy = nil, nil
	if !m.facts.Settings.Roles.Broker {
		m.stateWriter.start()
		m.watchFounding()
		// Record in gregor-node.json right away that this controller has joined a cluster. A broker
		// writes that file later, just before it registers.
		if m.facts.HadLeader && !m.facts.Disks.state().hasPast() {
			m.stateWriter.write()
		}
	}
	m.watchControllers()
	return nil
}

// readMetadataCopyIfNeeded handles the case that the metadata in ZooKeeper is older than what this
// broker has already seen. It then reads the metadata snapshot that the broker keeps in each log
// directory. It skips a directory with an outdated gregor-node.json, because that directory missed
// writes before the last shutdown.
func (m *Member) readMetadataCopyIfNeeded() {
	s := newSituation(m.facts)
	if s.Settings.ZooKeeper == nil || s.MetadataCopy != nil || s.whyOlder() == "" {
		return
	}
	for _, d := range s.Disks {
		if d.State == nil || d.State.Sequence != s.state.Sequence || m.facts.MetadataCopy != nil {
			continue
		}
		var err error
		if m.facts.MetadataCopy, err = ReadMetadataCopy(m.o.Disk, filepath.Join(d.Path, MetadataCopyFile), m.id.ClusterID); err != nil {
			m.warnOnce([]Finding{*because("cannot read the broker's copy of the metadata: %v", err)})
		}
	}
}

// watchControllers checks the other controllers' Hello responses as they arrive. It stops this node
// if a response conflicts with what the node knows about its cluster. It works in the background,
// so that an ordinary restart need not wait for the other controllers.
func (m *Member) watchControllers() {
	facts := m.facts
	m.peers.keepOnly(newSituation(facts).controllers())
	m.background.Go(func() {
		for {
			select {
			case <-m.peers.answered:
			case <-m.ctx.Done():
				return
			}
			facts.Answers, _ = m.peers.known()
			facts.HadLeader = facts.HadLeader || (*m.journal.Load()).Status().LeaderCommitted >= 0
			d := decideBy(casesAfterStart, facts)
			m.warnOnce(d.Warnings)
			m.noteWarnings(casesAfterStart, d.Warnings)
			if err := d.Err(); err != nil {
				m.o.Fail(err)
				return
			}
		}
	})
}

// LogsOpened must be called after a broker has opened its log directories. From then on, the Member
// keeps gregor-node.json in these directories up to date.
func (m *Member) LogsOpened(dirs *logdirs.Dirs) {
	m.stateWriter.logDirs = dirs.Dirs
	m.stateWriter.start()
	m.watchFounding()
}

// LeaveDirs writes gregor-node.json for the last time before the node stops. The caller must have
// closed the Member and the metadata log, and must still hold the locks of the directories.
func (m *Member) LeaveDirs() {
	if m.stateWriter != nil {
		m.stateWriter.close()
	}
}
