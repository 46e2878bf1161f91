package dump

import (
	"fmt"
	"strconv"
	"time"

	"gregor/internal/admin/records/write"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

// slackMs is the time that a dump and its load are assumed to take.
const slackMs = int64(time.Hour / time.Millisecond)

// effect is what a setting does to the records of a dump.
type effect int

const (
	refuses        effect = iota // the broker refuses records, but would keep them once it has them
	mayRefuse                    // like refuses, but only the broker can tell
	restamps                     // the broker replaces the timestamps
	cannotHold                   // the broker neither takes nor keeps some records
	removes                      // the broker removes records that the original would have kept
	removesLikeOld               // the broker removes records that were due in the original too
)

// conflict is a setting of the target that does not suit the records.
type conflict struct {
	effect      effect
	key, remedy string // remedy is a value of the setting that suits the records
	consequence string // completes "the topic ..."
}

// conflicts compares the records with the settings of a topic.
func (f *File) conflicts(topic settings, largest sizes, nowMs int64) []conflict {
	all := f.timestampConflicts(topic, nowMs)
	for _, need := range []struct {
		key   string
		bytes int64
	}{
		{"max.message.bytes", largest.batchBytes},
		{"segment.bytes", largest.batchBytes},
		{"max.decompressed.message.bytes", largest.compressedRecordBytes},
	} {
		if need.bytes > topic.limit(need.key) {
			// A new schema id can make a compressed record a little larger.
			remedy := strconv.FormatInt(need.bytes+write.CodecOverheadBytes, 10)
			all = append(all, conflict{refuses, need.key, remedy, "refuses the largest record, which needs " + words.Size(need.bytes)})
		}
	}
	all = append(all, validationConflicts(topic, "key", f.plainKeys)...)
	all = append(all, validationConflicts(topic, "value", f.plainValues)...)
	return append(all, f.cleanupConflicts(topic, largest, nowMs)...)
}

func (f *File) timestampConflicts(topic settings, nowMs int64) (all []conflict) {
	if topic["message.timestamp.type"] == "LogAppendTime" && f.trailer.Records > 0 {
		all = append(all, conflict{restamps, "message.timestamp.type", "CreateTime", "replaces the timestamps of the records"})
	}
	check := func(key string, limitsAge, limitsFuture bool) {
		limit, remedy := topic.limit(key), strconv.FormatInt(unlimited, 10)
		switch {
		case limit == unlimited || f.oldestMs > f.newestMs:
		case limitsAge && f.oldestMs < nowMs-limit:
			all = append(all, conflict{refuses, key, remedy, "refuses the oldest record, which is from " + timeText(f.oldestMs)})
		case limitsFuture && f.newestMs > nowMs && f.newestMs-nowMs > limit:
			all = append(all, conflict{refuses, key, remedy, "refuses the newest record, which is from " + timeText(f.newestMs)})
		case limitsAge:
			all = append(all, conflict{effect: mayRefuse, key: key, remedy: remedy}) // The records age during the load.
		}
	}
	check("message.timestamp.before.max.ms", true, false)
	check("message.timestamp.after.max.ms", false, true)
	check("message.timestamp.difference.max.ms", true, true) // Kafka 3 has this setting.
	return all
}

func validationConflicts(topic settings, side string, plain int64) []conflict {
	key := "confluent." + side + ".schema.validation"
	switch {
	case !config.IsTrue(topic[key]):
		return nil
	case plain > 0:
		return []conflict{{refuses, key, "false", "refuses " + words.Count(plain, side) + " without a schema"}}
	}
	return []conflict{{effect: mayRefuse, key: key, remedy: "false"}}
}

// cleanupConflicts finds the settings that remove records. Brokers remove whole segments, so nearly
// every topic has records beyond its retention. Such records must not keep a fresh dump from being
// loaded into a topic like the original.
func (f *File) cleanupConflicts(topic settings, largest sizes, nowMs int64) (all []conflict) {
	source := f.sourceSettings()
	removal := func(isLikeOriginal bool) effect {
		if isLikeOriginal {
			return removesLikeOld
		}
		return removes
	}
	if limit := topic.retention("retention.ms"); limit != unlimited && f.oldestMs < nowMs-limit {
		isLikeOriginal := nowMs-limit <= f.header.CreatedMs-source.retention("retention.ms")+slackMs
		all = append(all, conflict{removal(isLikeOriginal), "retention.ms", "-1",
			fmt.Sprintf("may soon delete the records from before %s; the oldest is from %s", timeText(nowMs-limit), timeText(f.oldestMs))})
	}
	if limit := topic.retention("retention.bytes"); largest.partitionBytes > limit {
		all = append(all, conflict{removal(limit >= source.retention("retention.bytes")), "retention.bytes", "-1",
			"may soon delete records, because a partition gets " + words.Size(largest.partitionBytes)})
	}
	switch {
	case !topic.hasPolicy("compact") || f.trailer.Records == 0:
	case f.keyless > 0:
		all = append(all, conflict{cannotHold, "cleanup.policy", "delete",
			"refuses " + words.Count(f.keyless, "record") + " without a key"})
	case !source.hasPolicy("compact"):
		all = append(all, conflict{removes, "cleanup.policy", "delete", "keeps only the last record of each key"})
	}
	return all
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
