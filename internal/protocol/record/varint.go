package record

import "math/bits"

const (
	maxVarint  = 5  // maximum size of a 32-bit number
	maxVarlong = 10 // maximum size of a 64-bit number
)

// readVarlong decodes a zigzag-coded number of at most limit bytes. size is 0 if p is too short,
// and -1 if the number is too long.
func readVarlong(p []byte, limit int) (v int64, size int) {
	var u uint64
	for i, c := range p {
		if i == limit {
			return 0, -1
		}
		u |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			if limit == maxVarint {
				u = uint64(uint32(u))
			}
			return int64(u>>1) ^ -int64(u&1), i + 1
		}
	}
	if len(p) >= limit {
		return 0, -1
	}
	return 0, 0
}

func sizeVarlong(v int64) int {
	u := uint64(v)<<1 ^ uint64(v>>63)
	return (bits.Len64(u|1) + 6) / 7
}
