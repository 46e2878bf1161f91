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
	add := func(name, help string) *metrics.Family {
		return s.Counter("kafka_server_brokertopicmetrics_"+name+"_total", help)
	}
	families := []*metrics.Family{
		add("messagesin", "Records from producers and coordinators."), add("bytesin", "Bytes from producers and coordinators."),
		add("bytesout", "Bytes to consumers."), add("replicationbytesout", "Bytes to followers."),
		add("totalproducerequests", "Partitions in Produce requests."),
		add("failedproducerequests", "Partitions in Produce requests that got an error."),
		add("totalfetchrequests", "Partitions in Fetch requests."),
		add("failedfetchrequests", "Partitions in Fetch requests that got an error."),
	}
	unregistered := s.Counter("gregor_schema_validation_refused_records_total",
		"Records of the batches that schema validation has refused.")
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
		leader:          page.Gauge(prefix+"leader", "The id of the leader, or -1."),
		replicas:        page.Gauge(prefix+"replicas", "Replicas."),
		inSync:          page.Gauge(prefix+"in_sync_replica", "Replicas in sync."),
		underReplicated: page.Gauge(prefix+"under_replicated_partition", "1 if a replica is not in sync."),
		preferred:       page.Gauge(prefix+"leader_is_preferred", "1 if the first replica leads."),
	}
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
	size := s.Gauge("kafka_log_log_size", "Bytes of a replica.")
	led := []*metrics.Family{
		s.Gauge("kafka_cluster_partition_replicascount", "Replicas."),
		s.Gauge("kafka_cluster_partition_atminisr", "1 if acks=all stops with one replica less."),
		s.Gauge("kafka_cluster_partition_underminisr", "1 if acks=all is refused."),
		s.Gauge("kafka_topic_partition_oldest_offset", "The start of the log."),
		s.Gauge("kafka_topic_partition_current_offset", "The high watermark."),
	}
	heldBack := s.Gauge("kafka_cluster_partition_laststableoffsetlag",
		"Offsets that an open transaction keeps from read_committed consumers. Absent if there are none.")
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
			late += one(s.open.see(stableOffset{l, stable}, s.now) > lateAfter)
			if s.admit(1) {
				heldBack.Int(l, end-stable)
			}
		}
	}
	s.open.endScrape()
	const prefix = "kafka_server_replicamanager_"
	s.Gauge("kafka_broker_info", "This broker.").Int(metrics.Label("address", s.Broker.Address()).With("id", number(s.NodeID)), 1)
	s.Gauge(prefix+"partitioncount", "Replicas on this broker.").Int("", int64(len(all)))
	s.Gauge(prefix+"offlinereplicacount", "Replicas without a log.").Int("", offline)
	s.Gauge(prefix+"leadercount", "Partitions that this broker leads.").Int("", leaders)
	s.Gauge(prefix+"underreplicatedpartitions", "Led partitions with a replica that is not in sync.").Int("", behind)
	s.Gauge(prefix+"atminisrpartitioncount", "Led partitions with just enough replicas for acks=all.").Int("", atMin)
	s.Gauge(prefix+"underminisrpartitioncount", "Led partitions that refuse acks=all.").Int("", underMin)
	s.Gauge(prefix+"reassigningpartitions", "Led partitions that are being moved to other brokers.").Int("", reassigning)
	s.Gauge(prefix+"partitionswithlatetransactionscount",
		"Led partitions with a transaction that has been open for five minutes longer than transaction.max.timeout.ms.").Int("", late)
	s.Counter(prefix+"isrshrinks_total", "Times that replicas left an ISR.").Int("", s.shrinks.Load())
	s.Counter(prefix+"isrexpands_total", "Times that replicas joined an ISR.").Int("", s.expands.Load())
}

// diskSpace adds the free and total space of the log directories and the metadata directory.
func (s *scrape) diskSpace() {
	free := s.Gauge("gregor_log_dir_free_bytes", "Free space of a log directory's disk.")
	size := s.Gauge("gregor_log_dir_total_bytes", "Size of a log directory's disk.")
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
	s.Gauge("kafka_log_logmanager_offlinelogdirectorycount", "Log directories that have failed, or whose disks hang.").Int("", offline)
	s.Histogram("gregor_fsync_seconds", "Time to sync a file of a partition.").Times("", timing.Read(s.Broker.Syncs))
	s.Gauge("kafka_server_kafkaserver_linux_disk_read_bytes", "Bytes that the process has read from disks.").Count("",
		metrics.ProcValue("io", "read_bytes:"))
	s.Gauge("kafka_server_kafkaserver_linux_disk_write_bytes", "Bytes that the process has written to disks.").Count("",
		metrics.ProcValue("io", "write_bytes:"))
}

// setAside adds the metrics for directories whose records are kept on disk but no longer served.
// Controllers have these metrics as well as brokers, because they may keep old metadata logs.
func (s *scrape) setAside() {
	directories, bytes := s.SetAside()
	s.Gauge("gregor_set_aside_directories", "Directories with records that are kept but not served.").Int("", int64(directories))
	s.Gauge("gregor_set_aside_bytes", "Bytes of the directories that are kept but not served.").Int("", bytes)
}
