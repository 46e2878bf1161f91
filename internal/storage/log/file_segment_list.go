package log

import (
	"fmt"
	"strconv"
	"strings"
)

// A list of segments is a text file. A log directory has one from a clean stop to the next start, and else an empty one. The
// directory of a partition has one while segments are missing. See recover_removed.go.
//
//	epoch EPOCH             the broker epoch of the stop; -1 in the directory of a partition
//	log NAME START BASE...  a partition's directory, its log start offset, and the base offsets of its segments
//	end

// segmentList is what a log has had.
type segmentList struct {
	start int64
	bases []int64 // ascending
}

func encodeSegmentLists(brokerEpoch int64, lists map[string]segmentList) []byte {
	b := fmt.Appendf(nil, "epoch %d\n", brokerEpoch)
	for name, list := range lists {
		b = fmt.Appendf(b, "log %s %d", name, list.start)
		for _, base := range list.bases {
			b = fmt.Appendf(b, " %d", base)
		}
		b = append(b, '\n')
	}
	return append(b, "end\n"...)
}

// decodeSegmentLists returns nil for a file that is damaged, or of another broker epoch.
func decodeSegmentLists(b []byte, brokerEpoch int64) map[string]segmentList {
	text, begins := strings.CutPrefix(string(b), fmt.Sprintf("epoch %d\n", brokerEpoch))
	text, ends := strings.CutSuffix(text, "end\n")
	if !begins || !ends {
		return nil
	}
	lists := map[string]segmentList{}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 3 || f[0] != "log" {
			return nil
		}
		var offsets []int64
		for _, word := range f[2:] {
			offset, err := strconv.ParseInt(word, 10, 64)
			if err != nil || offset < 0 {
				return nil
			}
			offsets = append(offsets, offset)
		}
		lists[f[1]] = segmentList{offsets[0], offsets[1:]}
	}
	return lists
}
