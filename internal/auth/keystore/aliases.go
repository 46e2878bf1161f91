package keystore

import "bytes"

// aliases are the entries of a store by their names. Of two with the same name Java keeps the later one. So does this: keytool does not
// list the earlier one, and what the operator cannot see must not be trusted.
type aliases struct {
	index map[string]int
	all   []aliasEntry
}

// aliasEntry is a private key, a trusted certificate, or with neither a secret key.
type aliasEntry struct {
	key     *keyEntry
	trusted *certificate
}

func (a *aliases) put(r *reader, alias string, entry aliasEntry) {
	at, taken := a.index[alias]
	if !taken {
		if a.index == nil {
			a.index = map[string]int{}
		}
		a.index[alias] = len(a.all)
		a.all = append(a.all, entry)
		return
	}
	old := a.all[at]
	if old.trusted == nil || entry.trusted == nil || !bytes.Equal(old.trusted.raw, entry.trusted.raw) {
		r.warn("two entries have the alias %q, and only the later one counts, as in Java; give each its own", alias)
	}
	a.all[at] = entry
}

func (a *aliases) entries() *entries {
	all := &entries{}
	for _, entry := range a.all {
		if entry.key != nil {
			all.keys = append(all.keys, *entry.key)
		}
		if entry.trusted != nil {
			all.trusted = append(all.trusted, entry.trusted)
		}
	}
	return all
}
