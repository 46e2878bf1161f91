package distant

import (
	"fmt"
	"time"

	h "gregor/bench/harness"
)

// Prefix begins the name of each case of Goals.
const Prefix = "distant-"

// nearRoundTrip is the round trip between the zones of one region.
const nearRoundTrip = 2 * time.Millisecond

// level is the least ratio at which two systems count as equally good. Rounds differ by that much.
const level = 0.7

// Goals returns the suite of the table in docs/performance.md.
func Goals(s Settings) Suite {
	far := fmt.Sprintf("%d ms", s.RoundTrip.Milliseconds())
	slow := fmt.Sprintf("syncs of %g ms", h.Ms(s.SyncTime))
	many := fmt.Sprint(s.Partitions)
	if s.Partitions >= 1000 {
		many = fmt.Sprintf("%d,%03d", s.Partitions/1000, s.Partitions%1000)
	}
	latency := []string{tripsP99, h.P50, tripMs}
	return Suite{s, []benchmark{
		{Prefix + "acks", s.RoundTrip, acks, []h.Row{h.Bounded("`acks=all`, 50 producers, "+far, trips, trips, 1.15)}, latency},
		{Prefix + "acks-near", nearRoundTrip, acks, []h.Row{h.Plain("`acks=all`, 50 producers, 2 ms", trips, trips)}, latency},
		{Prefix + "commits", s.RoundTrip, commits, []h.Row{h.Bounded("offset commits, 50 groups, "+far, trips, trips, 1.15)}, latency},
		{Prefix + "commits-near", nearRoundTrip, commits, []h.Row{h.Plain("offset commits, 50 groups, 2 ms", trips, trips)}, latency},
		{Prefix + "flush", s.RoundTrip, flushedAcks, []h.Row{
			h.Plain("`acks=all` with `flush.messages=1`, 50 producers, "+far+", "+slow, trips, trips),
		}, latency},
		{Prefix + "follower", s.RoundTrip, followerReads, []h.Row{
			h.Bounded("a record reaches a consumer of a follower, "+far, trips, trips, 2),
		}, latency},
		{Prefix + "transactions", s.RoundTrip, transactions, []h.Row{
			h.Bounded("a transaction over three brokers, 20 producers, "+far, trips, trips, 6),
			h.Bounded("their requests that are refused", refusedShare, "%", 0),
		}, latency},
		{Prefix + "steady-1", s.RoundTrip, steady(1), []h.Row{h.Plain("produce to one partition, "+far, h.MBps, h.MBps)}, nil},
		{Prefix + "steady-30", s.RoundTrip, steady(30), []h.Row{
			h.Plain("produce to 30 partitions of one leader, "+far, h.MBps, h.MBps),
		}, nil},
		{Prefix + "catch-up", s.RoundTrip, catchUp, []h.Row{
			h.Plain("one partition catches up, "+far, h.MBps, h.MBps),
			h.Bounded("the same, as a share of a plain TCP copy over that link", h.OfTCP, "", 0.8),
		}, []string{tcpMBps, retransmitted, outOfOrder}},
		{Prefix + "beside-catch-up", s.RoundTrip, besideCatchUp, []h.Row{
			h.Plain("`acks=all` of another topic during a catch-up, "+far, trips, trips),
		}, []string{tripsP99, h.MBps}},
		{Prefix + "offset-by-time", 0, offsetByTime, []h.Row{
			h.Compared("an offset by time, after equal timestamps", reads, reads, level),
		}, nil},
		{Prefix + "wide-fetch", 0, wideFetch, []h.Row{
			h.Bounded("the response to a fetch of 500 small partitions: writes", writes, "", 1),
			h.Plain("the same: packets", packets, ""),
		}, nil},
		{Prefix + "delete-records", 0, deleteRecords, []h.Row{
			h.Plain("DeleteRecords of "+many+" partitions, "+slow, seconds, seconds),
			h.Bounded("the leader's syncs meanwhile", syncs, "", 10),
		}, nil},
		{Prefix + "add-replicas", 0, addReplicas, []h.Row{
			h.Plain(many+" replicas are added, "+slow, seconds, seconds),
			h.Bounded("another topic's longest wait meanwhile", longestWait, syncs, 20),
		}, []string{syncs}},
		{Prefix + "rejoin", 0, rejoin, []h.Row{
			h.Compared("a broker starts and rejoins with "+many+" truncated partitions, "+slow, seconds, seconds, 5),
			h.Compared("the same, from the broker's first answer", sinceAnswer, seconds, 5),
		}, []string{syncs}},
	}}
}
