package membership

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/format"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

// This file gathers the facts of a start, and does what Decide says.

const (
	// listenForCallers is how long a node listens before it begins a cluster by itself.
	listenForCallers = raft.ListenForCallers
	// surveyAgain is how often a node that waits for its cluster looks whether a disk was mounted meanwhile.
	surveyAgain = 2 * time.Second
	// A waiting node is woken by answers and by batches. But a batch is applied a moment later, so it also looks by itself: first soon,
	// and then less and less often.
	firstLook, slowestLook = 200 * time.Microsecond, 250 * time.Millisecond
)

// decide returns when the node may take its next step, or with the reason why it may not. refresh updates the facts.
func (m *Member) decide(ctx context.Context, refresh func()) error {
	nextWarning, lastCase := time.Now().Add(helloPatience), ""
	defer m.waits.end()
	for look := firstLook; ; look = min(2*look, slowestLook) {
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
		if d.Case != lastCase && time.Until(nextWarning) > helloPatience {
			nextWarning = time.Now().Add(helloPatience)
		}
		lastCase = d.Case
		if time.Until(nextWarning) <= 0 {
			m.warn(d.Finding)
			nextWarning = time.Now().Add(helloRepeat)
		}
		select {
		case <-m.news:
		case <-m.history.news:
			look = firstLook
		case <-time.After(look):
		case <-ctx.Done():
			return fmt.Errorf("the start ended while %s: %w", d.Cause, ctx.Err())
		}
	}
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

// JoinQuorum finds out which cluster this node belongs to, and may wait for other nodes. It writes nothing.
func (m *Member) JoinQuorum(ctx context.Context) error {
	began, surveyed := time.Now(), time.Now()
	listened := time.AfterFunc(listenForCallers, func() { wake.Up(m.news) })
	defer listened.Stop()
	err := m.decide(ctx, func() {
		m.facts.Listened = m.facts.Listened || time.Since(began) >= listenForCallers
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

// joined completes the identity of this node.
func (m *Member) joined(clusterID string) {
	m.id.ClusterID, m.facts.Joined, m.facts.Settings.NodeID = clusterID, clusterID, m.id.NodeID
	m.updateIdentity(func(who *peer.Identity) { who.NodeID, who.Newcomers = m.id.NodeID, m.plan.Newcomers })
}

// DirsLocked says that this process has locked its directories. It formats the metadata directory if that is new.
func (m *Member) DirsLocked() error {
	m.keeper = newKeeper(m)
	m.keeper.change(func(memory *Memory) { memory.SecondCluster = false }) // the operator has settled that
	if m.facts.Settings.ZooKeeper != nil {
		m.updateIdentity(func(who *peer.Identity) { who.ClusterID = m.id.ClusterID })
		return nil
	}
	dir := m.o.Live.Load().MetadataDir()
	meta, err := logfile.ReadMetaProperties(m.o.Disk, dir)
	if err == nil && meta == nil {
		meta, err = m.formatMetadataDir(dir)
	}
	if err == nil && meta.DirectoryID == [16]byte{} { // Apache Kafka before 3.7 wrote none
		meta.DirectoryID = ident.NewUUID()
		err = logfile.FormatAs(m.o.Disk, dir, m.id.ClusterID, m.id.NodeID, meta.DirectoryID)
	}
	if err != nil {
		return ExplainDir(err, "metadata.log.dir")
	}
	// Others may take a new cluster id only now. Otherwise a kill could leave them with an id that no controller has.
	m.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.DirectoryID = m.id.ClusterID, meta.DirectoryID })
	m.keeper.useMetadataDir(dir, meta.DirectoryID)
	if m.plan.OldVoters != nil {
		m.keeper.keepOldVoters(newSituation(m.facts).own, m.plan.OldVoters)
	}
	return nil
}

func (m *Member) formatMetadataDir(dir string) (*logfile.MetaProperties, error) {
	var err error
	if m.plan.Standalone {
		at := m.o.Listeners.AdvertisedController()[0]
		self := format.InitialVoter{ID: m.id.NodeID, Host: at.Host, Port: uint16(at.Port), DirectoryID: ident.NewUUID()}
		err = format.Directory(m.o.Disk, m.o.Live.Load(), dir, m.id.ClusterID, m.id.NodeID, []format.InitialVoter{self}, nil)
		m.o.Logger.Info("started a new cluster, because controller.quorum.bootstrap.servers names only this node", "cluster_id", m.id.ClusterID)
	} else {
		err = logfile.FormatAs(m.o.Disk, dir, m.id.ClusterID, m.id.NodeID, m.plan.DirectoryIDs[newSituation(m.facts).own.Path])
	}
	if err != nil {
		return nil, err
	}
	m.formatUnusedDirs()
	return logfile.ReadMetaProperties(m.o.Disk, dir)
}

// formatUnusedDirs formats the other entries of log.dirs at the first start of a node that is only a controller. It does not use them,
// but Apache Kafka refuses a node that has one without meta.properties. If the metadata log is not in log.dirs, that setting may be
// the default, which other nodes on the machine share.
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
			m.o.Logger.Warn("cannot format a directory of log.dirs; this controller does not need it, but Apache Kafka would", "dir", d.Path, "error", err.Error())
		}
	}
}

// AwaitMetadata waits until a broker has the current metadata, and compares it with what the directories have seen. When it returns
// without an error, the broker may open its logs as Plan says. A node that is only a controller does not wait. image returns the
// metadata that the node has applied.
func (m *Member) AwaitMetadata(ctx context.Context, image func() *metadata.Image) error {
	m.keeper.image = image
	target := int64(-1) // the first high watermark that a leader told; a busy log would outrun a later one
	err := m.decide(ctx, func() {
		if committed := (*m.journal.Load()).Status().LeaderCommitted; committed < target || target < 0 {
			target = committed
		}
		applied := image()
		m.facts.HadLeader, m.facts.Metadata, m.facts.OtherHistory = target >= 0, nil, m.history.differs()
		if target >= 0 && applied.Offset()+1 >= target {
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
	m.keeper.accept(newSituation(m.facts), m.plan)
	m.facts.Metadata, m.facts.MetadataCopy = nil, nil
	if !m.facts.Settings.Roles.Broker {
		m.keeper.start()
		m.watchFounding()
		if m.facts.HadLeader && !m.facts.Disks.memory().hasPast() { // a broker does this before it registers
			m.keeper.write()
		}
	}
	m.watchControllers()
	return nil
}

// readMetadataCopyIfNeeded reads the broker's copy of the metadata if ZooKeeper is older. Only the directory with the newest memory
// was written to until the last stop.
func (m *Member) readMetadataCopyIfNeeded() {
	s := newSituation(m.facts)
	if s.Settings.ZooKeeper == nil || s.MetadataCopy != nil || s.whyOlder() == "" {
		return
	}
	for _, d := range s.Disks {
		if d.Memory == nil || d.Memory.Sequence != s.memory.Sequence || m.facts.MetadataCopy != nil {
			continue
		}
		var err error
		if m.facts.MetadataCopy, err = ReadMetadataCopy(m.o.Disk, filepath.Join(d.Path, MetadataCopyFile), m.id.ClusterID); err != nil {
			m.warnOnce([]Finding{*because("cannot read the broker's copy of the metadata: %v", err)})
		}
	}
}

// watchControllers goes on asking the other controllers in the background, so that an ordinary restart need not wait for them.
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

// LogsOpened says that a broker has opened its log directories. From now on they remember what it sees.
func (m *Member) LogsOpened(dirs *logdirs.Dirs) {
	m.keeper.logDirs = dirs.Dirs
	m.keeper.start()
	m.watchFounding()
}

// LeaveDirs writes what the directories must remember. The caller must have closed the Member and the metadata log, and must not have
// unlocked the directories.
func (m *Member) LeaveDirs() {
	if m.keeper != nil {
		m.keeper.close()
	}
}
