package coordinator

import (
	"slices"

	"gregor/internal/protocol/ident"
)

// Spellings has the ids that a machine has loaded and that are not UTF-8, by their [ident.Text].
//
// A new group or transactional id is stored under its text. State that the log has under other
// bytes stays under them until it is deleted or expires. So its records and tombstones keep their
// keys, and two stored ids with the same text stay apart (decision 52).
type Spellings map[string][]string

// Note adds an id that the machine has loaded, unless it is UTF-8.
func (s Spellings) Note(id string) {
	text := ident.Text(id)
	if text == id {
		return
	}
	// Sorted, so that every coordinator resolves the text alike.
	if at, found := slices.BinarySearch(s[text], id); !found {
		s[text] = slices.Insert(s[text], at, id)
	}
}

// Resolve returns the id under which the machine keeps the state of an id in a request. The
// function exists reports whether there is state under exactly the given id.
//
// Bytes lead to the state under these bytes, or else to that under their text. They never lead to
// other bytes, which belong to another client. A text, which is all that a Java tool can send,
// leads to the state under bytes if it has none itself.
func (s Spellings) Resolve(id string, exists func(id string) bool) string {
	text := ident.Text(id)
	if s[text] == nil {
		return text
	}
	if exists(id) {
		return id
	}
	if at := slices.IndexFunc(s[id], exists); at >= 0 {
		return s[id][at]
	}
	return text
}

// Listed returns how a list names a stored id: by its text, unless that leads to another id.
func (s Spellings) Listed(id string, exists func(id string) bool) string {
	if text := ident.Text(id); text != id && s.Resolve(text, exists) == id {
		return text
	}
	return id
}
