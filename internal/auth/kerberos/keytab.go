package kerberos

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/userfile"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
)

const maxKeytabBytes = 16 << 20

// keys reads this identity's keys from the keytab. The file is read on each use, so keys can be
// rotated without a restart.
func (id identity) keys() (*keytab.Keytab, error) {
	if !id.has("useKeyTab") || id.principal == "" {
		return nil, errors.New(`Krb5LoginModule needs the options useKeyTab=true, keyTab="FILE" and principal="NAME"`)
	}
	path := id.keytabPath()
	data, err := userfile.ReadRegular(path, maxKeytabBytes)
	if err != nil {
		return nil, fmt.Errorf("the keytab cannot be read: %w", err)
	}
	all := keytab.New()
	// Discard the error of Unmarshal, because its text can contain key material.
	if catchPanic(func() error { return all.Unmarshal(data) }) != nil {
		return nil, fmt.Errorf("%s is not a keytab, or is damaged", path)
	}
	own := id.ownKeys(all, func(a, b string) bool { return a == b })
	// Like Java, fall back to ignoring case, because Active Directory names are case-insensitive.
	if len(own.Entries) == 0 && !id.config.caseSensitive {
		own = id.ownKeys(all, strings.EqualFold)
	}
	if len(own.Entries) == 0 {
		return nil, fmt.Errorf("%s has no key of %s; klist -k shows its principals", path, id)
	}
	id.lastKeys.Store(cloneKeys(own))
	return own, nil
}

// keysForLogin is like keys, but returns the last keys while the keytab does not answer. Java's
// clients do not repeat a refused login, so a short stall of a disk would end them.
func (id identity) keysForLogin() (*keytab.Keytab, error) {
	keys, err := id.keys()
	if id.keytabRead != nil {
		id.keytabRead(err)
	}
	if err != nil && !errors.Is(err, userfile.ErrNoAnswer) {
		id.lastKeys.Store(nil) // The operator may have withdrawn them.
	} else if last := id.lastKeys.Load(); err != nil && last != nil {
		return cloneKeys(last), nil
	}
	return keys, err
}

// cloneKeys is needed because a login removes and relabels entries.
func cloneKeys(keys *keytab.Keytab) *keytab.Keytab {
	clone := *keys
	clone.Entries = slices.Clone(keys.Entries)
	return &clone
}

// ownKeys returns the keytab entries of the configured principal, comparing names with the given
// function. The returned entries spell the principal as the configuration does, unless it is "*".
func (id identity) ownKeys(all *keytab.Keytab, same func(a, b string) bool) *keytab.Keytab {
	own := keytab.New()
	for _, e := range all.Entries {
		parts := e.Principal.Components
		switch {
		case id.principal == anyPrincipal:
			if id.service == "" || len(parts) > 0 && same(parts[0], id.service) {
				own.Entries = append(own.Entries, e)
			}
		case same(e.Principal.Realm, id.realm) && slices.EqualFunc(parts, id.name.NameString, same):
			e.Principal.Realm, e.Principal.Components = id.realm, id.name.NameString
			own.Entries = append(own.Entries, e)
		}
	}
	return own
}

// keyFor returns a keytab that contains only the key for decrypting t, labelled with the ticket's
// service name and key version.
//
// The name and version in a ticket are not authenticated. That is safe, because they only select
// among this identity's own keys, and the selected key must still decrypt the ticket. If no key has
// the version, the newest key is used, as in Java: keytabs for Active Directory often have a
// different version number than the KDC.
func (id identity) keyFor(t *messages.Ticket) (*keytab.Keytab, error) {
	keys, err := id.keysForLogin()
	if err != nil {
		return nil, err
	}
	version, best := uint32(t.EncPart.KVNO), -1
	for i, e := range keys.Entries {
		named := strings.EqualFold(e.Principal.Realm, t.Realm) &&
			slices.EqualFunc(e.Principal.Components, t.SName.NameString, strings.EqualFold)
		if e.Key.KeyType != t.EncPart.EType || id.principal == anyPrincipal && !named {
			continue
		}
		if best < 0 || e.KVNO == version || keys.Entries[best].KVNO != version && e.KVNO >= keys.Entries[best].KVNO {
			best = i
		}
	}
	if best < 0 {
		return nil, fmt.Errorf("the keytab has no key of %s for the ticket, whose encryption type is %s", id, enctypeName(t.EncPart.EType))
	}
	keys.Entries = keys.Entries[best : best+1]
	key := &keys.Entries[0]
	key.Principal.Realm, key.Principal.Components, key.KVNO = t.Realm, t.SName.NameString, version
	return keys, nil
}
