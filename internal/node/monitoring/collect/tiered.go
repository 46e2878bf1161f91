package collect

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/base/metrics"
	"gregor/internal/storage/replica"
	"gregor/internal/tiered/feed"
	"gregor/internal/tiered/reader"
	"gregor/internal/tiered/tasks"
)

// TieredStats are the statistics of tiered storage on a broker.
type TieredStats struct {
	Tasks  tasks.Stats
	Reader reader.Stats
	Feed   feed.Stats
	// ExpiredFetches counts the Fetch requests that timed out waiting for the remote store.
	// ExpiredSearches counts the same for ListOffsets, once per partition.
	ExpiredFetches, ExpiredSearches int64
}

const remoteLogManager = "kafka_log_remote_remotelogmanager_"

// tiered adds the metrics of tiered storage, for the broker and for each topic.
func (s *scrape) tiered(stats *TieredStats) {
	s.tieredTopics(stats)
	s.Add(remoteLogManager+"remotelogmanagertasksavgidle_percent").Float("", stats.Tasks.CopiersIdle)
	s.remoteThrottle("copy", stats.Tasks.ThrottleAverage.Seconds()*1e3, stats.Tasks.ThrottleMax.Seconds()*1e3)
	s.remoteReads(&stats.Reader)
	s.Add("kafka_server_delayedremotefetchmetrics_expires_total").Int("", stats.ExpiredFetches)
	s.Add("kafka_server_delayedremotelistoffsetsmetrics_expires_total").Int("", stats.ExpiredSearches)
	s.Add("gregor_remote_metadata_segments").Int("", int64(stats.Feed.Segments))
	s.Add("gregor_remote_metadata_unloaded_partitions").Int("", int64(stats.Feed.Partitions-stats.Feed.Loaded))
	s.Add("gregor_remote_metadata_read_records_total").Int("", stats.Feed.RecordsRead)
}

func (s *scrape) remoteThrottle(kind string, averageMs, maxMs float64) {
	prefix := "kafka_server_remotelogmanager_remote_" + kind + "_throttle_time_"
	s.Add(prefix+"avg").Float("", averageMs)
	s.Add(prefix+"max").Float("", maxMs)
}

func (s *scrape) remoteReads(stats *reader.Stats) {
	const pool = "kafka_log_remote_remotestoragethreadpool_"
	s.Add(pool+"remotelogreadertaskqueuesize").Int("", int64(stats.Queued))
	s.Add(pool+"remotelogreaderavgidle_percent").Float("", max(1-float64(stats.Downloading)/float64(max(stats.Threads, 1)), 0))

	const fetchTime = remoteLogManager + "remotelogreaderfetchrateandtimems"
	s.Add(fetchTime+"_count").Int("", stats.DownloadTimes.Total())
	times := s.Add(fetchTime)
	downloads := s.recent.times("remote downloads", stats.DownloadTimes)
	addQuantiles(times, "", downloads)

	waits := s.recent.times("remote throttle", stats.ThrottleTimes)
	s.remoteThrottle("fetch", waits.Sum.Seconds()*1e3/float64(max(waits.Total(), 1)), quantileMs(waits, 1))

	s.Add("gregor_remote_downloaded_bytes_total").Int("", stats.DownloadedBytes)
	addSorted(s.Add("gregor_remote_cache_bytes"),
		"kind", map[string]int64{"records": stats.CacheBytes, "indexes": stats.IndexBytes, "responses": stats.ResponseBytes})
}

// tieredTopic contains the tiered storage statistics of a topic, including sums over the partitions
// that this broker leads.
type tieredTopic struct {
	tasks.Counters
	reader.TopicStats
	led tasks.PartitionStats
	// behind is the longest time that any of the topic's partitions has been waiting for a segment
	// upload.
	behind time.Duration
	// planned counts the partitions whose remote sizes are known, and leads all that should be.
	planned, leads int
}

// ifKnown returns a sum over the topic's partitions, or -1 while some of them are not measured.
func (t *tieredTopic) ifKnown(sum int64) int64 {
	if t.planned < t.leads {
		return -1
	}
	return sum
}

func (t *tieredTopic) add(p *tasks.PartitionStats, now time.Time) {
	t.led.CopyLagBytes += p.CopyLagBytes
	t.led.CopyLagSegments += p.CopyLagSegments
	t.led.DeleteLagBytes += p.DeleteLagBytes
	t.led.DeleteLagSegments += p.DeleteLagSegments
	t.led.RemoteBytes += p.RemoteBytes
	t.led.RemoteSegments += p.RemoteSegments
	t.led.PlanTime += p.PlanTime
	if p.Planned {
		t.planned++
	}
	if !p.CopyDueSince.IsZero() {
		t.behind = max(t.behind, now.Sub(p.CopyDueSince))
	}
}

func tieredByTopic(stats *TieredStats, now time.Time) map[string]*tieredTopic {
	topics := map[string]*tieredTopic{}
	of := func(name string) *tieredTopic {
		if topics[name] == nil {
			topics[name] = &tieredTopic{}
		}
		return topics[name]
	}
	for name, counters := range stats.Tasks.Topics {
		of(name).Counters = counters
	}
	for name, reads := range stats.Reader.Topics {
		of(name).TopicStats = reads
	}
	for i := range stats.Tasks.Partitions {
		p := &stats.Tasks.Partitions[i]
		of(p.Partition.Topic).add(p, now)
	}
	return topics
}

func (s *scrape) tieredTopics(stats *TieredStats) {
	const prefix = "kafka_server_brokertopicmetrics_"
	counter := func(name string) *metrics.Family { return s.Add(prefix + name + "_total") }
	gauge := func(name string) *metrics.Family { return s.Add(prefix + name) }
	type topic = *tieredTopic
	columns := []struct {
		family *metrics.Family
		value  func(topic) int64
	}{
		{counter("remotecopybytes"), func(t topic) int64 { return t.CopyBytes }},
		{counter("remotecopyrequests"), func(t topic) int64 { return t.CopyRequests }},
		{counter("remotecopyerrors"), func(t topic) int64 { return t.CopyErrors }},
		{counter("remotedeleterequests"), func(t topic) int64 { return t.DeleteRequests }},
		{counter("remotedeleteerrors"), func(t topic) int64 { return t.DeleteErrors }},
		{counter("remotefetchbytes"), func(t topic) int64 { return t.FetchBytes }},
		{counter("remotefetchrequests"), func(t topic) int64 { return t.FetchRequests }},
		{counter("remotefetcherrors"), func(t topic) int64 { return t.FetchErrors }},
		{counter("buildremotelogauxstaterequests"), func(t topic) int64 { return t.StateRequests }},
		{counter("buildremotelogauxstateerrors"), func(t topic) int64 { return t.StateErrors }},
		{gauge("remotecopylagbytes"), func(t topic) int64 { return t.led.CopyLagBytes }},
		{gauge("remotecopylagsegments"), func(t topic) int64 { return int64(t.led.CopyLagSegments) }},
		{gauge("remotedeletelagbytes"), func(t topic) int64 { return t.ifKnown(t.led.DeleteLagBytes) }},
		{gauge("remotedeletelagsegments"), func(t topic) int64 { return t.ifKnown(int64(t.led.DeleteLagSegments)) }},
		{gauge("remotelogsizebytes"), func(t topic) int64 { return t.ifKnown(t.led.RemoteBytes) }},
		{gauge("remotelogmetadatacount"), func(t topic) int64 { return t.ifKnown(int64(t.led.RemoteSegments)) }},
		{gauge("remotelogsizecomputationtime"), func(t topic) int64 { return t.ifKnown(t.led.PlanTime.Milliseconds()) }},
		{s.Add("gregor_remote_copy_lag_seconds"), func(t topic) int64 { return int64(t.behind.Seconds()) }},
	}
	topics := tieredByTopic(stats, s.now)
	s.Broker.Replicas.All(func(p *replica.Partition) {
		_, isTiered := stats.Tasks.Topics[p.Topic()]
		if leader, _ := p.Leader(); isTiered && leader == s.NodeID {
			topics[p.Topic()].leads++
		}
	})
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if !s.admit(len(columns)) {
			continue
		}
		l := metrics.Label("topic", name)
		for _, column := range columns {
			column.family.Count(l, column.value(topics[name]))
		}
	}
}

// tieredPartitions adds the metrics of the tiered partitions that this broker leads.
func (s *scrape) tieredPartitions(stats *TieredStats) {
	whole := s.Add(remoteLogManager + "retentionsizeinpercent")
	local := s.Add(remoteLogManager + "localretentionsizeinpercent")
	for _, p := range stats.Tasks.Partitions {
		if p.Planned && s.admit(2) {
			l := partitionLabels(p.Partition.Topic, p.Partition.Index)
			whole.Int(l, p.RetentionPercent)
			local.Int(l, p.LocalRetentionPercent)
		}
	}
}
