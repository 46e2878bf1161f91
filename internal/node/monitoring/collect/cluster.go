package collect

import (
	"slices"

	"gregor/internal/base/metrics"
	"gregor/internal/metadata"
)

// Publish counts the leader elections and ISR changes in a metadata delta. Every node sees each
// delta. To avoid double counting, only the active controller counts an election, and only the
// partition's leader counts an ISR change.
func (c *Collector) Publish(delta *metadata.Delta, _ *metadata.Image) {
	for t := range delta.Topics() {
		if t.Old == nil || t.New == nil {
			continue
		}
		for _, index := range t.Changed() {
			old, p := t.OldPartition(index), t.New.Partitions[index]
			if old == nil {
				continue
			}
			if p.Leader != old.Leader && p.Leader != metadata.NoLeader && c.Controller.Active() {
				c.elections.Add(1)
				if !old.InISR(p.Leader) && !slices.Contains(old.ELR, p.Leader) &&
					!slices.Contains(old.Adding, p.Leader) && !old.ComesBackWith(p.Leader) {
					c.unclean.Add(1)
				}
			}
			if p.Leader == c.NodeID && len(p.ISR) < len(old.ISR) {
				c.shrinks.Add(1)
			} else if p.Leader == c.NodeID && len(p.ISR) > len(old.ISR) {
				c.expands.Add(1)
			}
		}
	}
}

// cluster adds the cluster-wide metrics. Only the active controller reports the gauges. So their
// sum over all nodes is correct, and has no value while no controller is active.
func (s *scrape) cluster() {
	active := s.Controller.Active()
	sizes := s.Gauge("kafka_topic_partitions", "Partitions of a topic.")
	for t := range s.image.Topics() {
		if active && s.admit(1) {
			sizes.Int(metrics.Label("topic", t.Name), int64(len(t.Partitions)))
		}
	}
	var alive, fenced int
	for b := range s.image.Brokers() {
		if b.Fenced {
			fenced++
		} else {
			alive++
		}
	}
	gauge := func(name, help string, value int) {
		f := s.Gauge(name, help)
		if active {
			f.Int("", int64(value))
		}
	}
	const prefix = "kafka_controller_kafkacontroller_"
	s.Gauge(prefix+"activecontrollercount", "1 at the active controller.").Int("", one(active))
	gauge("kafka_brokers", "Brokers that clients are told about.", alive)
	gauge(prefix+"globaltopiccount", "Topics.", s.image.NumTopics())
	gauge(prefix+"globalpartitioncount", "Partitions.", s.image.NumPartitions())
	gauge(prefix+"offlinepartitionscount", "Partitions without a leader.", s.image.NumLeaderless())
	gauge(prefix+"preferredreplicaimbalancecount", "Partitions that their first replica does not lead.", s.image.NumNotPreferred())
	gauge(prefix+"activebrokercount", "Brokers that are not fenced.", alive)
	gauge(prefix+"fencedbrokercount", "Fenced brokers.", fenced)
	s.Counter("gregor_leader_elections_total", "Changes of partition leaders.").Int("", s.elections.Load())
	s.Counter("kafka_controller_controllerstats_uncleanleaderelections_total", "Elections that may have lost records.").Int("",
		s.unclean.Load())
}

func one(yes bool) int64 {
	if yes {
		return 1
	}
	return 0
}

func (s *scrape) quorum() {
	st := s.Controller.Status()
	state, appended, fetched := "follower", 0.0, s.recent.rate(metadataRecords, float64(st.EndOffset))
	if !slices.Contains(st.Voters, s.NodeID) || s.ControllerServer == nil {
		state, st.Vote = "observer", -1
	} else if st.Leader < 0 {
		state = "unattached"
	}
	if st.Leader == s.NodeID {
		state, appended, fetched = "leader", fetched, 0
		st.Vote = s.NodeID // A single voter leads without an election.
	}
	const prefix = "kafka_server_raftmetrics_"
	commits := s.recent.times("commits", s.Controller.CommitTimes())
	s.Gauge(prefix+"current_state", "The role of this node for the metadata log.").Int(metrics.Label("current_state", state), 1)
	s.Gauge(prefix+"current_leader", "The leader of the metadata log, or -1.").Int("", int64(st.Leader))
	s.Gauge(prefix+"current_epoch", "Its epoch.").Int("", int64(st.Epoch))
	s.Gauge(prefix+"current_vote", "Whom this node has voted for, or -1.").Int("", int64(st.Vote))
	s.Gauge(prefix+"high_watermark", "The committed end of the metadata log.").Int("", st.Committed)
	s.Gauge(prefix+"log_end_offset", "The end of the metadata log.").Int("", st.EndOffset)
	s.Gauge(prefix+"append_records_rate", "Recent records a second, as leader.").Float("", appended)
	s.Gauge(prefix+"fetch_records_rate", "Recent records a second, from the leader.").Float("", fetched)
	s.Gauge(prefix+"commit_latency_avg", "Recent milliseconds until a change is committed.").Float("", averageMs(commits))
	if s.ControllerServer == nil {
		return
	}
	const channel = "kafka_server_raftchannelmetrics_"
	stats, requests := s.ControllerServer.Stats(), int64(0)
	for i := range stats.APIs {
		requests += stats.APIs[i].Requests.Load()
	}
	s.Counter(channel+"request_total", "Requests to the controller listener.").Int("", requests)
	s.Counter(channel+"response_total", "Responses of the controller listener.").Int("", stats.Responses.Load())
	s.Counter(channel+"incoming_byte_total", "Bytes to the controller listener.").Int("", stats.Received.Load())
	s.Counter(channel+"outgoing_byte_total", "Bytes from the controller listener.").Int("", stats.Sent.Load())
}
