package record

import "slices"

// Recompressor gives the batches of one partition the codec of its topic's compression.type. The zero value is ready to use. It is safe
// for concurrent use.
type Recompressor struct {
	zstd zstdChoice
}

// Recompress returns a batch with the same header and records but another codec. level is that of compression.<codec>.level, 0 for
// the default. If the batch already has codec c, it is returned unchanged: like in Kafka, a different level alone is not enough.
//
// The errors are those of Records.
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

// ValidateAndRecompress is [ValidateProduced] and then Recompress to another codec, but decompresses only once.
func (r *Recompressor) ValidateAndRecompress(b Batch, rules Rules, c Codec, level int) (Batch, error) {
	s := source{keep: true}
	defer s.close()
	if err := b.validate(&rules, &s); err != nil {
		return nil, err
	}
	return r.rebuild(b, s.buf, c, level)
}

// rebuild returns a new batch with the header of b.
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
