package login

import (
	"time"

	"gregor/internal/auth/sasl"
)

// IsDeleted reports whether the credential with which a client has logged in no longer exists: its
// user or its delegation token is gone, or its mechanism is off. name is that of the user, or the
// id of the token. A changed password does not count, because clients get a new one only after the
// brokers have it.
//
// A Listener with invalid settings cannot tell, so a mistake in them disconnects nobody.
func (l *Listener) IsDeleted(mechanism, name string, isToken bool) bool {
	users := l.scram[mechanism]
	switch {
	case l.refusesAll():
		return false
	case !l.Has(mechanism):
		return true
	case mechanism == sasl.Plain:
		_, exists := l.passwords[name]
		return !exists
	case users == nil:
		return false // The identity provider or the KDC has the users.
	case isToken:
		token := users.image().DelegationToken(name)
		return token == nil || time.Now().UnixMilli() > token.ExpirationTimestamp
	case users.node != nil && users.node.name == name:
		return false
	}
	return users.image().ScramCredential(scramNumbers[mechanism], name) == nil
}
