package keystore

import "bytes"

// aliases indexes the entries of a key store by alias. As in Java, a later entry replaces an
// earlier one with the same alias. Keeping both would mean trusting a certificate that keytool does
// not show to the operator.
type aliases struct {
	index map[string]int
	all   []aliasEntry
}

// aliasEntry is a private key or a trusted certificate. If both fields are nil, it is a secret key.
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
