package replica

import (
	"errors"
	"fmt"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// ReportProblems reports what is wrong with the replicas. Their logs report their own problems.
func (m *Manager) ReportProblems(report health.Report) {
	m.All(func(p *Partition) {
		p.reportDoubts(report)
		if p.LogLost() {
			report(health.Problem{
				Kind:    health.ReplicaLost,
				Subject: p.subject(),
				Detail:  "its directory was removed, or is on a disk that this broker no longer has",
			})
		} else if why := m.whyOffline(p); why != "" {
			report(health.Problem{Kind: health.ReplicaOffline, Subject: p.subject(), Detail: why})
		}
	})
	for name, err := range m.invalidConfigs() {
		report(health.Problem{Kind: health.InvalidTopicConfig, Subject: name, Detail: err.Error()})
	}
	m.failures.Report(report)
}

// subject returns the name of the replica in health reports.
func (p *Partition) subject() string { return logfile.PartitionDirName(p.topic, p.index) }

// noteOffline records the error for which the replica goes offline or stays offline.
func (p *Partition) noteOffline(cause error) { p.offlineCause.Store(&cause) }

// whyOffline returns why a replica is offline, or "" if it is online. It also returns "" for a
// replica in a failed log directory, because the directory is reported once for all its replicas.
func (m *Manager) whyOffline(p *Partition) string {
	r := p.role.Load()
	if r.ahead {
		return fmt.Sprintf("its log has records from after leader epoch %d, so the metadata is older than the log; "+
			"put the newer metadata back, or see gregor recover --config FILE", r.leaderEpoch)
	}
	if !r.offline {
		return ""
	}
	if err := m.o.Dirs.Broken(p.topic, p.index); err != nil {
		return err.Error()
	}
	cause := p.offlineCause.Load()
	switch {
	case p.leaving.Load() && p.log.Load() != nil && !r.failedToLead:
		return "its log is damaged, and waits to be copied again from another replica"
	case cause == nil:
		return "it has no log"
	case errors.Is(*cause, log.ErrDirOffline) && len(m.o.Dirs.Offline()) > 0:
		return ""
	}
	return (*cause).Error()
}

// invalidConfigs returns the errors of the topics that have invalid settings and a replica here.
func (m *Manager) invalidConfigs() map[string]error {
	found := map[string]error{}
	for t := range m.topics.all() {
		err := t.invalid.Load()
		if err == nil {
			continue
		}
		for range t.replicas() {
			found[t.name] = *err
		}
	}
	return found
}
