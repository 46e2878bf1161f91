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
	sizes := s.Add("kafka_topic_partitions")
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
	gauge := func(name string, value int) {
		f := s.Add(name)
		if active {
			f.Int("", int64(value))
		}
	}
	const prefix = "kafka_controller_kafkacontroller_"
	s.Add(prefix+"activecontrollercount").Int("", one(active))
	gauge("kafka_brokers", alive)
	gauge(prefix+"globaltopiccount", s.image.NumTopics())
	gauge(prefix+"globalpartitioncount", s.image.NumPartitions())
	gauge(prefix+"offlinepartitionscount", s.image.NumLeaderless())
	gauge(prefix+"preferredreplicaimbalancecount", s.image.NumNotPreferred())
	gauge(prefix+"activebrokercount", alive)
	gauge(prefix+"fencedbrokercount", fenced)
	s.Add("gregor_leader_elections_total").Int("", s.elections.Load())
	s.Add("kafka_controller_controllerstats_uncleanleaderelections_total").Int("", s.unclean.Load())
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
	s.Add(prefix+"current_state").Int(metrics.Label("current_state", state), 1)
	s.Add(prefix+"current_leader").Int("", int64(st.Leader))
	s.Add(prefix+"current_epoch").Int("", int64(st.Epoch))
	s.Add(prefix+"current_vote").Int("", int64(st.Vote))
	s.Add(prefix+"high_watermark").Int("", st.Committed)
	s.Add(prefix+"log_end_offset").Int("", st.EndOffset)
	s.Add(prefix+"append_records_rate").Float("", appended)
	s.Add(prefix+"fetch_records_rate").Float("", fetched)
	s.Add(prefix+"commit_latency_avg").Float("", averageMs(commits))
	if s.ControllerServer == nil {
		return
	}
	const channel = "kafka_server_raftchannelmetrics_"
	stats, requests := s.ControllerServer.Stats(), int64(0)
	for i := range stats.APIs {
		requests += stats.APIs[i].Requests.Load()
	}
	s.Add(channel+"request_total").Int("", requests)
	s.Add(channel+"response_total").Int("", stats.Responses.Load())
	s.Add(channel+"incoming_byte_total").Int("", stats.Received.Load())
	s.Add(channel+"outgoing_byte_total").Int("", stats.Sent.Load())
}
