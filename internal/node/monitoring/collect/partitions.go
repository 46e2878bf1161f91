package collect

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/base/metrics"
	"gregor/internal/base/timing"
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
)

// replicas returns the replicas of this broker sorted by topic and partition, so that
// metrics.max.series drops the same replicas in each scrape.
func (s *scrape) replicas() (all []*replica.Partition) {
	s.Broker.Replicas.All(func(p *replica.Partition) { all = append(all, p) })
	slices.SortFunc(all, func(a, b *replica.Partition) int {
		return cmp.Or(strings.Compare(a.Topic(), b.Topic()), cmp.Compare(a.Index(), b.Index()))
	})
	return all
}

func (s *scrape) topics() {
	add := func(name string) *metrics.Family { return s.Add("kafka_server_brokertopicmetrics_" + name + "_total") }
	families := []*metrics.Family{
		add("messagesin"), add("bytesin"), add("bytesout"), add("replicationbytesout"),
		add("totalproducerequests"), add("failedproducerequests"), add("totalfetchrequests"), add("failedfetchrequests"),
	}
	unregistered := s.Add("gregor_schema_validation_refused_records_total")
	for _, p := range slices.CompactFunc(s.replicas(), func(a, b *replica.Partition) bool { return a.Topic() == b.Topic() }) {
		t, l := p.Traffic(), metrics.Label("topic", p.Topic())
		if s.admit(len(families)) {
			for i, n := range []*atomic.Int64{
				&t.RecordsIn, &t.BytesIn, &t.BytesOut, &t.ReplicatedBytes, &t.Produces, &t.FailedProduces, &t.Fetches, &t.FailedFetches,
			} {
				families[i].Int(l, n.Load())
			}
		}
		if p.Config().Validation != nil && s.admit(1) {
			unregistered.Int(metrics.Label("topic", p.Topic()), p.Traffic().UnregisteredRecords.Load())
		}
	}
}

// exportedPartitions holds the per-partition metrics that are compatible with kafka_exporter. They
// are computed from the metadata alone.
type exportedPartitions struct {
	leader, replicas, inSync, underReplicated, preferred *metrics.Family
}

const exportedSeries = 5

func newExportedPartitions(page *metrics.Page) exportedPartitions {
	const prefix = "kafka_topic_partition_"
	return exportedPartitions{
		leader:          page.Add(prefix + "leader"),
		replicas:        page.Add(prefix + "replicas"),
		inSync:          page.Add(prefix + "in_sync_replica"),
		underReplicated: page.Add(prefix + "under_replicated_partition"),
		preferred:       page.Add(prefix + "leader_is_preferred")}
}

func (e exportedPartitions) add(l metrics.Labels, p *metadata.Partition) {
	e.leader.Int(l, int64(p.Leader))
	e.replicas.Int(l, int64(len(p.Replicas)))
	e.inSync.Int(l, int64(len(p.ISR)))
	e.underReplicated.Int(l, one(isUnderReplicated(p)))
	e.preferred.Int(l, one(p.HasPreferredLeader()))
}

// isUnderReplicated reports whether a replica is out of sync. It ignores replicas that a
// reassignment is still adding.
func isUnderReplicated(p *metadata.Partition) bool {
	return len(p.ISR) < len(p.Replicas)-len(p.Adding)
}

func partitionLabels(topic string, index int32) metrics.Labels {
	return metrics.Label("topic", topic).With("partition", number(index))
}

// leaderlessPartitions adds the metrics of partitions without a leader. The active controller
// reports them in place of the leader.
func (s *scrape) leaderlessPartitions() {
	if !s.Controller.Active() || s.image.NumLeaderless() == 0 {
		return
	}
	for t := range s.image.Topics() {
		for index, p := range t.Partitions {
			if p.Leader == metadata.NoLeader && s.admit(exportedSeries) {
				s.exported.add(partitionLabels(t.Name, int32(index)), p)
			}
		}
	}
}

// partitions adds the size of each replica, and the state of the partitions that this broker leads.
func (s *scrape) partitions() {
	size := s.Add("kafka_log_log_size")
	led := []*metrics.Family{
		s.Add("kafka_cluster_partition_replicascount"),
		s.Add("kafka_cluster_partition_atminisr"),
		s.Add("kafka_cluster_partition_underminisr"),
		s.Add("kafka_topic_partition_oldest_offset"),
		s.Add("kafka_topic_partition_current_offset")}
	heldBack := s.Add("kafka_cluster_partition_laststableoffsetlag")
	lateAfter := s.MaxTransactionTime() + lateTransactionMargin
	var leaders, behind, atMin, underMin, offline, reassigning, late int64
	all := s.replicas()
	for _, r := range all {
		p := s.image.Partition(r.Topic(), r.Index())
		stored := r.Log()
		offline += one(stored == nil)
		if p == nil || stored == nil {
			continue
		}
		l := partitionLabels(r.Topic(), r.Index())
		if s.admit(1) {
			size.Int(l, stored.Size())
		}
		if p.Leader != s.NodeID {
			continue
		}
		needed := min(r.Config().MinInSyncReplicas, len(p.Replicas))
		at := one(len(p.ISR) == needed)
		under := one(len(p.ISR) < needed)
		leaders++
		behind += one(isUnderReplicated(p))
		atMin += at
		underMin += under
		reassigning += one(len(p.Adding)+len(p.Removing) > 0)
		// The high watermark is read first. Otherwise a record that is committed in between would
		// look like an open transaction.
		end := stored.HighWatermark()
		if s.admit(len(led) + exportedSeries) {
			s.exported.add(l, p)
			for i, v := range []int64{int64(len(p.Replicas)), at, under, stored.StartOffset(), end} {
				led[i].Int(l, v)
			}
		}
		if stable := stored.LastStableOffset(); stable < end {
			late += one(!s.isReadOnlyCopy(r.Topic()) && s.open.see(stableOffset{l, stable}, s.now) > lateAfter)
			if s.admit(1) {
				heldBack.Int(l, end-stable)
			}
		}
	}
	s.open.endScrape()
	const prefix = "kafka_server_replicamanager_"
	s.Add("kafka_broker_info").Int(metrics.Label("address", s.Broker.Address()).With("id", number(s.NodeID)), 1)
	s.Add(prefix+"partitioncount").Int("", int64(len(all)))
	s.Add(prefix+"offlinereplicacount").Int("", offline)
	s.Add(prefix+"leadercount").Int("", leaders)
	s.Add(prefix+"underreplicatedpartitions").Int("", behind)
	s.Add(prefix+"atminisrpartitioncount").Int("", atMin)
	s.Add(prefix+"underminisrpartitioncount").Int("", underMin)
	s.Add(prefix+"reassigningpartitions").Int("", reassigning)
	s.Add(prefix+"partitionswithlatetransactionscount").Int("", late)
	s.Add(prefix+"isrshrinks_total").Int("", s.shrinks.Load())
	s.Add(prefix+"isrexpands_total").Int("", s.expands.Load())
}

// diskSpace adds the free and total space of the log directories and the metadata directory.
func (s *scrape) diskSpace() {
	free := s.Add("gregor_log_dir_free_bytes")
	size := s.Add("gregor_log_dir_total_bytes")
	var disks []Disk
	if s.Broker != nil {
		for _, d := range s.Broker.Dirs.Dirs() {
			disks = append(disks, Disk{Dir: d.Path, Free: d.Free, Total: d.Total})
		}
	}
	if d, separate := s.MetadataDisk(); separate {
		disks = append(disks, d)
	}
	for _, d := range disks {
		if d.Total >= 0 {
			free.Int(metrics.Label("dir", d.Dir), d.Free)
			size.Int(metrics.Label("dir", d.Dir), d.Total)
		}
	}
}

func (s *scrape) disks() {
	offline := int64(0)
	for _, d := range s.Broker.Dirs.Dirs() {
		offline += one(d.Err != nil || d.Hung)
	}
	s.Add("kafka_log_logmanager_offlinelogdirectorycount").Int("", offline)
	s.Add("gregor_fsync_seconds").Times("", timing.Read(s.Broker.Syncs))
	s.Add("kafka_server_kafkaserver_linux_disk_read_bytes").Count("", metrics.ProcValue("io", "read_bytes:"))
	s.Add("kafka_server_kafkaserver_linux_disk_write_bytes").Count("", metrics.ProcValue("io", "write_bytes:"))
}

// setAside adds the metrics for directories whose records are kept on disk but no longer served.
// Controllers have these metrics as well as brokers, because they may keep old metadata logs.
func (s *scrape) setAside() {
	directories, bytes := s.SetAside()
	s.Add("gregor_set_aside_directories").Int("", int64(directories))
	s.Add("gregor_set_aside_bytes").Int("", bytes)
}
