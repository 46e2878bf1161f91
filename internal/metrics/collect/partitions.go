package collect

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/metrics"
	"gregor/internal/replica"
	"gregor/internal/timing"
)

// replicas returns the replicas of this broker by topic and partition, so that each page leaves out the same ones.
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
		add("messagesin", "Records from producers."), add("bytesin", "Bytes from producers."),
		add("bytesout", "Bytes to consumers."), add("replicationbytesout", "Bytes to followers."),
		add("totalproducerequests", "Partitions in Produce requests."), add("failedproducerequests", "Partitions in Produce requests that got an error."),
		add("totalfetchrequests", "Partitions in Fetch requests."), add("failedfetchrequests", "Partitions in Fetch requests that got an error."),
	}
	for _, p := range slices.CompactFunc(s.replicas(), func(a, b *replica.Partition) bool { return a.Topic() == b.Topic() }) {
		if t, l := p.Traffic(), metrics.Label("topic", p.Topic()); s.admit(len(families)) {
			for i, n := range []*atomic.Int64{&t.RecordsIn, &t.BytesIn, &t.BytesOut, &t.ReplicatedBytes, &t.Produces, &t.FailedProduces, &t.Fetches, &t.FailedFetches} {
				families[i].Int(l, n.Load())
			}
		}
	}
}

// partitions has the size of each replica, and the state of the partitions that this broker leads.
func (s *scrape) partitions() {
	size := s.Gauge("kafka_log_log_size", "Bytes of a replica.")
	led := []*metrics.Family{
		s.Gauge("kafka_cluster_partition_replicascount", "Replicas."),
		s.Gauge("kafka_cluster_partition_atminisr", "1 if acks=all stops with one replica less."),
		s.Gauge("kafka_cluster_partition_underminisr", "1 if acks=all is refused."),
		s.Gauge("kafka_topic_partition_replicas", "Replicas."),
		s.Gauge("kafka_topic_partition_in_sync_replica", "Replicas in sync."),
		s.Gauge("kafka_topic_partition_under_replicated_partition", "1 if a replica is not in sync."),
		s.Gauge("kafka_topic_partition_leader_is_preferred", "1 if the first replica leads."),
		s.Gauge("kafka_topic_partition_oldest_offset", "The start of the log."),
		s.Gauge("kafka_topic_partition_current_offset", "The high watermark."),
	}
	var leaders, behind, atMin, underMin, offline int64
	all := s.replicas()
	for _, r := range all {
		p, stored := s.image.Partition(r.Topic(), r.Index()), r.Log()
		if offline += one(stored == nil); p == nil || stored == nil {
			continue
		}
		l := metrics.Label("topic", r.Topic()).With("partition", number(r.Index()))
		if s.admit(1) {
			size.Int(l, stored.Size())
		}
		if p.Leader != s.NodeID {
			continue
		}
		replicas, isr, needed := int64(len(p.Replicas)), int64(len(p.ISR)), int64(min(r.Config().MinInSyncReplicas, len(p.Replicas)))
		lacks, at, under := one(isr < replicas-int64(len(p.Adding))), one(isr == needed), one(isr < needed)
		if leaders, behind, atMin, underMin = leaders+1, behind+lacks, atMin+at, underMin+under; s.admit(len(led)) {
			for i, v := range []int64{replicas, at, under, replicas, isr, lacks, one(p.HasPreferredLeader()), stored.StartOffset(), stored.HighWatermark()} {
				led[i].Int(l, v)
			}
		}
	}
	const prefix = "kafka_server_replicamanager_"
	s.Gauge("kafka_broker_info", "This broker.").Int(metrics.Label("address", s.Broker.Address()).With("id", number(s.NodeID)), 1)
	s.Gauge(prefix+"partitioncount", "Replicas on this broker.").Int("", int64(len(all)))
	s.Gauge(prefix+"offlinereplicacount", "Replicas without a log.").Int("", offline)
	s.Gauge(prefix+"leadercount", "Partitions that this broker leads.").Int("", leaders)
	s.Gauge(prefix+"underreplicatedpartitions", "Led partitions with a replica that is not in sync.").Int("", behind)
	s.Gauge(prefix+"atminisrpartitioncount", "Led partitions with just enough replicas for acks=all.").Int("", atMin)
	s.Gauge(prefix+"underminisrpartitioncount", "Led partitions that refuse acks=all.").Int("", underMin)
	s.Counter(prefix+"isrshrinks_total", "Times that replicas left an ISR.").Int("", s.shrinks.Load())
	s.Counter(prefix+"isrexpands_total", "Times that replicas joined an ISR.").Int("", s.expands.Load())
}

func (s *scrape) disks() {
	free, size := s.Gauge("gregor_log_dir_free_bytes", "Free space of a log directory's disk."), s.Gauge("gregor_log_dir_total_bytes", "Size of a log directory's disk.")
	offline := int64(0)
	for _, d := range s.Broker.Dirs.Dirs() {
		if offline += one(d.Err != nil); d.Total >= 0 {
			free.Int(metrics.Label("dir", d.Path), d.Free)
			size.Int(metrics.Label("dir", d.Path), d.Total)
		}
	}
	s.Gauge("kafka_log_logmanager_offlinelogdirectorycount", "Log directories that have failed.").Int("", offline)
	s.Histogram("gregor_fsync_seconds", "Time to sync a file of a partition.").Times("", timing.Read(s.Broker.Syncs))
	s.Gauge("kafka_server_kafkaserver_linux_disk_read_bytes", "Bytes that the process has read from disks.").Int("", metrics.ProcValue("io", "read_bytes:"))
	s.Gauge("kafka_server_kafkaserver_linux_disk_write_bytes", "Bytes that the process has written to disks.").Int("", metrics.ProcValue("io", "write_bytes:"))
}

// setAside has what is kept on the disks but not served. Controllers have it too, for metadata logs.
func (s *scrape) setAside() {
	directories, bytes := s.SetAside()
	s.Gauge("gregor_set_aside_directories", "Directories with records that are kept but not served.").Int("", int64(directories))
	s.Gauge("gregor_set_aside_bytes", "Bytes of the directories that are kept but not served.").Int("", bytes)
}
