package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// Retention and compaction could destroy data if they ran with stale settings. So they run only
// while the log is attached to a Partition, which passes on every config change. At other times the
// log's configuration is marked as provisional, and nothing is deleted (see
// [log.Config.Provisional]).

// configure applies the topic config changes in delta to the local replicas. [Manager.Reconfigure]
// handles changes of the broker's defaults.
func (m *Manager) configure(jobs *round, delta *metadata.Delta, image *metadata.Image) {
	for r := range delta.Configs() {
		if r.Kind == metadata.TopicConfig {
			if t := m.topics.get(r.Name); t != nil {
				m.setConfig(jobs, t, image)
			}
		}
	}
}

// Reconfigure updates the configuration of every topic after the broker's defaults have changed.
// The caller must first publish the metadata image that contains the change. Otherwise a topic
// would combine the new defaults with its outdated overrides.
func (m *Manager) Reconfigure() {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	m.setRates()
	jobs := &round{}
	for t := range m.topics.all() {
		m.setConfig(jobs, t, m.current.Load())
	}
	m.workers.run(jobs, m.o.DiskTimeout)
}

// readConfig computes a topic's configuration from the broker's current defaults and the topic's
// overrides in image. Call it while image is still the latest metadata, and not from a job that may
// wait for the disk. Otherwise it could combine old overrides with new defaults.
func (m *Manager) readConfig(t *topic, image *metadata.Image) {
	overrides := image.Config(metadata.TopicConfig, t.name)
	c, err := m.o.TopicConfig(t.name, overrides)
	if err != nil {
		m.logger.Error("invalid topic configuration; keeping the previous one, without retention and compaction until it is corrected",
			"topic", t.name, "error", err.Error())
		c = m.fallbackConfig(t)
		c.Log = c.Log.Provisional()
		t.invalid.Store(new(err))
	} else {
		t.invalid.Store(nil)
	}
	if mt := image.TopicByID(t.id); mt != nil && mt.Comeback != nil {
		c.Log = new(*c.Log)
		c.Log.RestoredMs, c.Log.TrashedMs = mt.Comeback.RestoredMs, mt.Comeback.PauseMs
	}
	c.Validation = metadata.ValidationOf(t.name, overrides)
	t.config = &c
}

// setConfig applies a topic's configuration to its replicas. Most changes take effect at once,
// without waiting for the disk. If they had to wait for a hung disk, retention could run with the
// old settings when the disk recovers.
//
// Turning tiered storage on or off needs disk I/O, so such a change is queued. Later changes queue
// behind it.
func (m *Manager) setConfig(jobs *round, t *topic, image *metadata.Image) {
	m.readConfig(t, image)
	c := t.config
	for p := range t.replicas() {
		if p.trySetConfig(c) {
			m.configChanged(p)
			continue
		}
		p.configsQueued.Add(1)
		p.pauseRetention()
		jobs.add(laneKey{dir: p.dir()}, func() {
			p.configMu.Lock()
			p.storeConfig(c)
			p.configMu.Unlock()
			if p.configsQueued.Add(-1) > 0 {
				p.pauseRetention()
			}
			m.configChanged(p)
		}, p.name())
	}
}

// pauseRetention stops retention and compaction while newer settings are queued, because the new
// settings may keep records that the current settings would delete.
func (p *Partition) pauseRetention() {
	if l := p.log.Load(); l != nil {
		l.MakeProvisional()
	}
}

func (m *Manager) configChanged(p *Partition) {
	p.noteTiered()
	m.watchAgain(p) // a lower min.insync.replicas may let the high watermark advance
	// Wake the waiting fetches, because the new settings may change their result. For example,
	// disabling tiered storage moves the log start offset.
	p.wakeAll()
}

// fallbackConfig returns the previous configuration of a topic, or else the defaults.
func (m *Manager) fallbackConfig(t *topic) TopicConfig {
	if t.config != nil {
		return *t.config
	}
	c, err := m.o.TopicConfig(t.name, nil)
	if err != nil {
		return TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1, SyncsOnlyCopy: !m.o.Inline}
	}
	return c
}

// trySetConfig replaces the configuration if it can do so without waiting for the disk, and reports
// whether it did.
func (p *Partition) trySetConfig(c *TopicConfig) bool {
	if p.configsQueued.Load() > 0 || !p.configMu.TryLock() {
		return false
	}
	defer p.configMu.Unlock()
	if l := p.log.Load(); l != nil && l.ConfigNeedsDisk(c.Log) {
		return false
	}
	p.storeConfig(c)
	return true
}

// storeConfig replaces the configuration of the replica and of its log. configMu is held.
func (p *Partition) storeConfig(c *TopicConfig) {
	p.config.Store(c)
	if l := p.log.Load(); l != nil {
		l.SetConfig(c.Log)
	}
}

// useLog makes l the replica's log. It applies the current configuration, which may have changed
// while the log was being moved or created.
func (p *Partition) useLog(l *log.Log) {
	if !p.manager.o.Inline {
		l.OnFlushed(p.flushed)
	}
	l.OnStartMoved(p.wakeAll)
	defer p.noteTiered() // This runs after configMu is released.
	p.configMu.Lock()
	defer p.configMu.Unlock()
	l.SetConfig(p.config.Load().Log)
	p.log.Store(l)
	p.disk.Store(p.manager.diskWith(p.manager.o.Dirs.DirOf(l)))
}

// releaseLog detaches the log from the replica. It also stops the log's retention and compaction,
// because a detached log does not learn of config changes.
func (p *Partition) releaseLog() {
	defer p.noteTiered() // This runs after configMu is released.
	p.configMu.Lock()
	defer p.configMu.Unlock()
	if l := p.log.Swap(nil); l != nil {
		l.SetConfig(l.Config().Provisional())
	}
}
