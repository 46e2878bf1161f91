package framing

import "encoding/binary"

// CutIndexes takes the path of a Protobuf message from the front of b: its place in the file, then in each enclosing message. The
// count and the indexes are zigzag varints. A count of 0 stands for the first message.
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
	maxIndexes = 1000 // far deeper than a schema may be nested
	maxIndex   = 1<<31 - 1
)

func cutNumber(b []byte, limit int64) (n int, rest []byte, ok bool) {
	value, size := binary.Varint(b)
	if size <= 0 || value < 0 || value > limit {
		return 0, nil, false
	}
	return int(value), b[size:], true
}

// AppendIndexes is the reverse of CutIndexes.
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
