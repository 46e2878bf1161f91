package framing

import "encoding/binary"

// CutIndexes decodes the message indexes at the start of b. They select a Protobuf message: the
// first index is a position in the file, and each further index selects a nested message. The
// encoding is a count followed by the indexes, all as zigzag varints. A count of 0 is short for the
// first message.
func CutIndexes(b []byte) (indexes []int, rest []byte, err error) {
	count, b, ok := cutNumber(b, maxIndexes)
	if !ok {
		return nil, nil, ErrIndexes
	}
	indexes = make([]int, max(count, 1))
	for i := range count {
		indexes[i], b, ok = cutNumber(b, maxIndex)
		if !ok {
			return nil, nil, ErrIndexes
		}
	}
	return indexes, b, nil
}

const (
	// maxIndexes limits the length of a list of message indexes, which has one index per level of
	// nesting. No valid schema is nested this deeply.
	maxIndexes = 1000
	maxIndex   = 1<<31 - 1
)

func cutNumber(b []byte, limit int64) (n int, rest []byte, ok bool) {
	value, size := binary.Varint(b)
	if size <= 0 || value < 0 || value > limit {
		return 0, nil, false
	}
	return int(value), b[size:], true
}

// AppendIndexes appends message indexes in the encoding that CutIndexes reads.
func AppendIndexes(b []byte, indexes []int) []byte {
	if len(indexes) == 1 && indexes[0] == 0 {
		return append(b, 0)
	}
	b = binary.AppendVarint(b, int64(len(indexes)))
	for _, index := range indexes {
		b = binary.AppendVarint(b, int64(index))
	}
	return b
}
