package record

// quickOutline is the fast path of nextOutline for the usual case that p starts with a complete
// record. It returns false for an incomplete or invalid record, which nextOutline then handles on
// its slow path.
//
// It runs for each produced record. The functions that it calls are small enough to be inlined,
// which makes it twice as fast.
func quickOutline(p []byte) (o outline, size int, ok bool) {
	u, i := number(p, 0, maxVarint)
	length := signed(u)
	if length < 1 || length > len(p)-i {
		return outline{}, 0, false
	}
	p = p[:i+length]
	u, i = number(p, i+1, maxVarlong) // i+1 skips the attributes byte.
	o.timestampDelta = int64(u>>1) ^ -int64(u&1)
	u, i = number(p, i, maxVarint)
	o.offsetDelta = int64(signed(u))
	u, i = number(p, i, maxVarint) // Read the length of the key.
	o.hasKey = signed(u) >= 0
	u, i = number(p, skip(p, i, u), maxVarint) // Skip the key, and read the length of the value.
	u, i = number(p, skip(p, i, u), maxVarint)
	headers := signed(u)
	for ; headers > 0 && i <= len(p); headers-- {
		u, i = number(p, i, maxVarint)
		if signed(u) < 0 { // a header needs a key
			return outline{}, 0, false
		}
		u, i = number(p, skip(p, i, u), maxVarint)
		i = skip(p, i, u)
	}
	return o, len(p), headers == 0 && i == len(p)
}

// number reads a varint of at most limit bytes at p[i], without undoing the zigzag coding, and
// returns the position after it. For an invalid varint it returns the position len(p)+1, at which
// all further reads fail too. So the caller needs to check only the final position.
func number(p []byte, i, limit int) (u uint64, next int) {
	for shift := 0; uint(i) < uint(len(p)) && shift < 7*limit; shift += 7 {
		c := p[i]
		i++
		u |= uint64(c&0x7f) << (shift & 63)
		if c < 0x80 {
			return u, i
		}
	}
	return 0, len(p) + 1
}

// signed decodes a zigzag-coded number of 32 bits.
func signed(u uint64) int { return int(uint32(u)>>1) ^ -int(u&1) }

// skip returns the position after a field that starts at p[i]. length is still zigzag-coded, and -1
// means null. Like number, skip returns len(p)+1 for invalid input.
func skip(p []byte, i int, length uint64) (next int) {
	n := signed(length)
	if n < -1 || n > len(p)-i {
		return len(p) + 1
	}
	return i + max(n, 0)
}
