package datapath

import (
	"regexp"
	"testing"
)

// difference is an intended deviation from Apache Kafka's responses. To get gregor's expected
// transcript, matches of d.kafka in Kafka's transcript are replaced by d.ours.
type difference struct {
	kafka *regexp.Regexp
	ours  string
	why   string
}

type differences []difference

// ofOne lists the intended differences from Apache Kafka's responses on a single broker.
var ofOne = differences{
	{re(`^(v[56] Produce an unknown codec.*) UNKNOWN_SERVER_ERROR start -1$`), "$1 UNSUPPORTED_COMPRESSION_TYPE start 0",
		"the error says what is wrong"},
	{re(`^(v\d+ Produce an unknown codec.*) UNKNOWN_SERVER_ERROR`), "$1 UNSUPPORTED_COMPRESSION_TYPE",
		"the error says what is wrong"},
	{re(
		`^(v\d+ Produce (bytes behind the records, \S+|another codec than the header says|a codec that is not there|deltas .*):.*) UNKNOWN_SERVER_ERROR`),
		"$1 INVALID_RECORD",
		"the error says what is wrong"},
	{re(`^(v\d+ Produce bytes behind the records, (?:gzip|lz4): \S+) ok offset \d+`), "$1 INVALID_RECORD",
		"Java overlooks these bytes, other clients could not read the batch"},
	{re(` with 2 records at (1,2|2,7)`), "",
		"the offsets of records are put right; Kafka keeps those that the client made up, and consumers skip records"},
	{re(`^(v\d+ Produce the same partition twice: .* )offset (2) (start \S+)$`), "${1}offset 2 $3; replicas-p ok offset 3 $3",
		"both batches are written and answered; Kafka drops the first one without a word"},
	{re(`^(v\d+ Produce (?:.* again|in the transaction): .*) with append time`), "$1",
		"the topic has the producer's times; Kafka gives all records of a repeated batch its latest one"},
	{re(`^(v4 Fetch a (?:partition's )?limit of -1: ).*`),
		"${1}t-0 ok high watermark 30 stable 30 start -1 records [0-9 none epoch 0]; t-1 ok high watermark 30 stable 30 start -1 records []",
		"a negative limit is one of 0, which gives the first batch; Kafka fails"},
	{re(`^(v\d+ Fetch a (?:partition's )?limit of -1: ).*`),
		"${1}t-0 ok high watermark 30 stable 30 start 0 records [0-9 none epoch 0]; t-1 ok high watermark 30 stable 30 start 0 records []",
		"a negative limit is one of 0, which gives the first batch; Kafka fails"},
	{re(`^(v\d+ Fetch read committed (?:with an aborted transaction behind an open one|with a limit before it): .*) aborted P2 from 3`),
		"$1 aborted []",
		"aborted transactions are named if records of theirs are in the answer; Kafka names more of them"},
	{re(`^(v\d+ Fetch by a replica that is none: .* leader 1 in epoch 0 records \[\])`), "$1; broker 1",
		"the leader's address is told beside its id"},
	{re(`^(v\d+ ListOffsets -3 of records without a time: t-1 ok offset) 0 epoch 0`), "$1 -1",
		"no record has the largest time where none has a time"},
	{re(`^(v\d+ ListOffsets -3 after all records were deleted: t-0 ok offset) 7 time 600 epoch 0`), "$1 -1",
		"a deleted record is not found"},
	{re(`^(v\d+ OffsetForLeaderEpoch -2 of partition 0 in epoch -1: t-0 ok epoch) -2 ends at 0`), "$1 -1 ends at -1",
		"there are no epochs below 0"},
}

var ofCluster = differences{
	{re(`^(v\d+ ListOffsets by a debugging replica of the follower .*: t-0) ok offset \d( epoch \d)?`),
		"$1 NOT_LEADER_FOR_PARTITION offset -1",
		"only leaders tell offsets; Kafka's followers tell them to replica -2, which no client of today calls itself here"},
}

func re(s string) *regexp.Regexp { return regexp.MustCompile(s) }

// use returns two functions:
//   - expected translates a line of Kafka's responses into the line that gregor must return.
//   - allUsed fails the test for each listed difference that never occurred.
func (all differences) use() (expected func(line string) string, allUsed func(t *testing.T)) {
	used := make([]bool, len(all))
	expected = func(line string) string {
		for i, d := range all {
			if d.kafka.MatchString(line) {
				used[i] = true
				return d.kafka.ReplaceAllString(line, d.ours)
			}
		}
		return line
	}
	return expected, func(t *testing.T) {
		t.Helper()
		for i, d := range all {
			if !used[i] {
				t.Errorf("no answer of Kafka's is %s: take it off the list", d.kafka)
			}
		}
	}
}
