package filter

import (
	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
)

// DecidedByGuess returns "key" or "value" if the result of [Filter.Match], which was isMatch, would
// be another one with another type for that part. Otherwise it returns "".
func (f *Filter) DecidedByGuess(r *scan.Record, key, value *codec.Part, isMatch bool) string {
	withKey := func(other codec.Part) (bool, error) { return f.Match(r, other, *value) }
	withValue := func(other codec.Part) (bool, error) { return f.Match(r, *key, other) }
	switch {
	case f.Reads("key") && f.HasGuess("key", key) && ChangesResult(key, withKey, isMatch):
		return "key"
	case f.Reads("value") && f.HasGuess("value", value) && ChangesResult(value, withValue, isMatch):
		return "value"
	}
	return ""
}

// HasGuess reports whether the type of a key or value is a guess. The bytes of a binary number may
// all be printable, so that includes a short text which the expression compares with a number.
// f may be nil.
func (f *Filter) HasGuess(name string, p *codec.Part) bool {
	isShortText := p.Format == "" && (len(p.Raw) == 4 || len(p.Raw) == 8)
	return p.IsGuessed || isShortText && f != nil && f.reads.numbers[name] && !p.IsJSON()
}

// ChangesResult reports whether matchWith returns something other than isMatch for another type of
// a guessed key or value.
func ChangesResult(guessed *codec.Part, matchWith func(codec.Part) (bool, error), isMatch bool) bool {
	for _, number := range guessed.OtherNumbers() {
		if result, err := matchWith(number); result != isMatch || err != nil {
			return true
		}
	}
	// The data may also be no number at all. That cannot undo a match, because a filter that finds
	// a number shows that the user expects one.
	if isMatch {
		return false
	}
	result, err := matchWith(codec.Part{Raw: guessed.Raw, Text: guessed.Raw})
	return result || err != nil
}
