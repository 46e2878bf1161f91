package protobuf

import "strings"

// For protoc, dots and minus signs are tokens, so spaces and comments around them mean nothing. For
// the scanner they are parts of a word. This file reads the spellings in which the two differ.

// lookAhead reports whether matches returns true, and then moves the scanner back. The function
// matches must not count parts.
func (s *scanner) lookAhead(matches func() bool) bool {
	start := s.at
	found := matches()
	if s.err == nil {
		s.at = start
	}
	return found
}

// skipWord moves past the next word without counting it, and reports whether there was one.
func (s *scanner) skipWord() bool {
	found := s.peekWord()
	s.at += len(found)
	return found != ""
}

func (s *scanner) seesWordBefore(c byte) bool {
	return s.lookAhead(func() bool { return s.skipWord() && s.sees(c) })
}

// dottedName reads a name, and removes the spaces and comments around its dots. If the name is a
// type, a word before "=" is never a part of it, because that word names the field.
func (s *scanner) dottedName(what string, isType bool) string {
	parts := []string{s.word(what)}
	for s.sees('.') || strings.HasSuffix(parts[len(parts)-1], ".") && s.peekWord() != "" {
		if isType && s.seesWordBefore('=') {
			break
		}
		parts = append(parts, s.word(what))
	}
	return strings.Join(parts, "")
}

// acceptKeyword is like acceptWord, but a dot or a minus sign may follow without a space.
func (s *scanner) acceptKeyword(keyword string) bool {
	rest, found := strings.CutPrefix(s.peekWord(), keyword)
	found = found && (rest == "" || rest[0] == '.' || rest[0] == '-')
	if found {
		s.at += len(keyword)
	}
	return found
}

// constantWord reads a number or a name that is the value of an option.
func (s *scanner) constantWord() string {
	found := s.word("a value")
	if found == "-" && s.peekWord() != "" && !s.seesWordBefore(':') && !s.seesWordBefore('{') {
		found += s.word("a number")
	}
	// A word that begins with a dot ends at a plus sign, also if it is a number such as .5e+3.
	if strings.HasSuffix(strings.ToLower(found), "e") && strings.HasPrefix(strings.TrimPrefix(found, "-"), ".") && s.accept('+') {
		found += s.word("an exponent")
	}
	return found
}

// splitKeywords turns the type "repeated.a.B" into a label and the type ".a.B", and does the same
// for "optional" and "stream". Formatters write that, and protoc reads it so. But the registry also
// accepts a package with the name of a keyword, so this is only tried if a type is unknown.
func splitKeywords(f *file) error {
	split := func(f *field) {
		for _, label := range []string{optional, repeated} {
			if f.label == "" && f.keyType == "" && f.typ.cutKeyword(label) {
				f.label = label
			}
		}
	}
	if f.syntax == proto3 {
		f.eachExtension(split)
		f.eachMessage(func(m *message) {
			m.eachExtension(split)
			for _, f := range m.fields {
				split(f)
			}
		})
	}
	for _, s := range f.services {
		for _, m := range s.methods {
			m.request.isStream = m.request.isStream || m.request.typ.cutKeyword("stream")
			m.response.isStream = m.response.isStream || m.response.typ.cutKeyword("stream")
		}
	}
	return nil
}

func (t *typeName) cutKeyword(keyword string) bool {
	found := strings.HasPrefix(t.written, keyword+".")
	if found {
		t.written = t.written[len(keyword):]
	}
	return found
}
