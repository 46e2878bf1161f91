package dump

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/records/write"
)

// settings are topic settings by name.
type settings map[string]string

// with returns a copy of s in which the other settings win.
func (s settings) with(other settings) settings {
	all := settings{}
	maps.Copy(all, s)
	maps.Copy(all, other)
	return all
}

func (s settings) keys() []string { return slices.Sorted(maps.Keys(s)) }

// unlimited is the value of a limit that is turned off or not known.
const unlimited int64 = math.MaxInt64

// limit returns the value of a setting that is a limit.
func (s settings) limit(key string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(s[key]), 10, 64)
	if err != nil || n < 0 {
		return unlimited
	}
	return n
}

func (s settings) format() write.Format {
	return write.Format{MaxBatchBytes: min(s.limit("max.message.bytes"), s.limit("segment.bytes")), Compression: s["compression.type"]}
}

func (s settings) hasPolicy(policy string) bool { return strings.Contains(s["cleanup.policy"], policy) }

// retention returns retention.ms or retention.bytes, which count only with the policy delete.
func (s settings) retention(key string) int64 {
	if !s.hasPolicy("delete") {
		return unlimited
	}
	return s.limit(key)
}
