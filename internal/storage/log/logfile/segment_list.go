package logfile

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
)

// Two text files list segments, so that a broker notices at startup if an operator has removed any:
//   - SegmentListFile lists all segments of a log directory. It is written at a clean shutdown and
//     emptied at the next startup.
//   - HoleFile lists the segments that one partition is missing.
//
// Both have this format:
//
//	epoch EPOCH             the broker epoch at shutdown; -1 in a HoleFile
//	log NAME START BASE...  a partition's directory, its start offset, and segment base offsets
//	end

// SegmentList records the local start offset and the segments that a log had at some earlier time.
type SegmentList struct {
	Start int64
	Bases []int64 // Bases holds the base offsets in ascending order.
}

// EncodeSegmentLists returns the content of a file with the given lists, keyed by directory name.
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

// DecodeSegmentLists parses the result of EncodeSegmentLists. It returns nil if the content is
// damaged, or has another broker epoch.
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

// WriteHoleFile durably stores the missing segments of a log in its directory. name is
// TOPIC-PARTITION.
func WriteHoleFile(fsys vfs.FS, dir, name string, missing SegmentList) error {
	content := EncodeSegmentLists(-1, map[string]SegmentList{name: missing})
	return vfs.ReplaceFile(fsys, filepath.Join(dir, HoleFile), content, vfs.Synced)
}

// Contains reports whether the list has a segment with the given base offset.
func (list SegmentList) Contains(base int64) bool {
	_, found := slices.BinarySearch(list.Bases, base)
	return found
}
