package logfile

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
)

// A list of segments is a text file. A log directory has one from a clean stop to the next start, and else an empty one. The
// directory of a partition has one while segments are missing. See recover_removed.go.
//
//	epoch EPOCH             the broker epoch of the stop; -1 in the directory of a partition
//	log NAME START BASE...  a partition's directory, its log start offset, and the base offsets of its segments
//	end

// SegmentList is what a log has had.
type SegmentList struct {
	Start int64
	Bases []int64 // ascending
}

func EncodeSegmentLists(brokerEpoch int64, lists map[string]SegmentList) []byte {
	b := fmt.Appendf(nil, "epoch %d\n", brokerEpoch)
	for name, list := range lists {
		b = fmt.Appendf(b, "log %s %d", name, list.Start)
		for _, base := range list.Bases {
			b = fmt.Appendf(b, " %d", base)
		}
		b = append(b, '\n')
	}
	return append(b, "end\n"...)
}

// DecodeSegmentLists returns nil for a file that is damaged, or of another broker epoch.
func DecodeSegmentLists(b []byte, brokerEpoch int64) map[string]SegmentList {
	text, begins := strings.CutPrefix(string(b), fmt.Sprintf("epoch %d\n", brokerEpoch))
	text, ends := strings.CutSuffix(text, "end\n")
	if !begins || !ends {
		return nil
	}
	lists := map[string]SegmentList{}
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
		lists[f[1]] = SegmentList{offsets[0], offsets[1:]}
	}
	return lists
}

// WriteHoleFile durably stores the missing segments of a log in its directory. name is TOPIC-PARTITION.
func WriteHoleFile(fsys vfs.FS, dir, name string, missing SegmentList) error {
	content := EncodeSegmentLists(-1, map[string]SegmentList{name: missing})
	return vfs.ReplaceFile(fsys, filepath.Join(dir, HoleFile), content, vfs.Synced)
}

// Contains reports whether the list has a segment with the given base offset.
func (list SegmentList) Contains(base int64) bool {
	_, found := slices.BinarySearch(list.Bases, base)
	return found
}
