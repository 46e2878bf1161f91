package record

import "slices"

// Recompressor converts the batches of one partition to the codec in its topic's compression.type.
// The zero value is ready to use. It is safe for concurrent use.
type Recompressor struct {
	zstd zstdChoice
}

// Recompress returns a batch with the same header and records as b, compressed with codec c. level
// is the value of compression.<codec>.level, or 0 for the default. As in Kafka, a batch that
// already uses c is returned unchanged, whatever its level.
//
// It returns the same errors as Batch.Records.
func (r *Recompressor) Recompress(b Batch, c Codec, level int) (Batch, error) {
	if b.Codec() == c {
		return b, nil
	}
	s, err := openSource(b.Codec(), b.Payload(), MaxDecompressedBytes)
	if err != nil {
		return nil, b.at(err)
	}
	defer s.close()
	plain, err := s.all()
	if err != nil {
		return nil, b.at(err)
	}
	return r.rebuild(b, plain, c, level)
}

// ValidateAndRecompress is like [ValidateProduced] followed by Recompress to a different codec, but
// decompresses the batch only once.
func (r *Recompressor) ValidateAndRecompress(b Batch, rules Rules, c Codec, level int) (Batch, error) {
	s := source{keep: true}
	defer s.close()
	if err := b.validate(&rules, &s); err != nil {
		return nil, err
	}
	return r.rebuild(b, s.buf, c, level)
}

// rebuild returns a new batch with the header of b. Its payload is the uncompressed records in the
// plain argument, after compression with codec c.
func (r *Recompressor) rebuild(b Batch, plain []byte, c Codec, level int) (Batch, error) {
	scratch := getScratch()
	defer putScratch(scratch)
	payload, err := r.compress((*scratch)[:0], c, level, plain)
	if err != nil {
		return nil, b.at(err)
	}
	*scratch = payload
	n := slices.Concat(b[:HeaderSize], payload)
	n.put32(lengthAt, int32(len(n)-LogOverhead))
	n.put16(attributesAt, n.Attributes()&^AttrCodecMask|int16(c))
	n.sum()
	return n, nil
}

func (r *Recompressor) compress(dst []byte, c Codec, level int, plain []byte) ([]byte, error) {
	if c == Zstd && (level == 0 || level == zstdDefaultLevel) {
		return r.zstd.compress(dst, plain)
	}
	return compress(dst, c, level, plain)
}
