package login

import (
	"crypto/rand"
	"strings"
	"sync"

	"gregor/internal/auth/sasl"
	"gregor/internal/metadata"
)

// scramNumbers maps SCRAM mechanisms to their numbers in metadata records and requests.
var scramNumbers = map[string]int8{sasl.ScramSHA256: 1, sasl.ScramSHA512: 2}

// scramUsers are the users of one SCRAM mechanism.
type scramUsers struct {
	mechanism string
	image     func() *metadata.Image // nil if the metadata is not loaded yet
	// node is the SCRAM credential with which the cluster's nodes log in to each other. Controller
	// listeners accept it, because controllers must connect to each other before they can read the
	// users from the metadata. It is nil on other listeners.
	node   *nodeUser
	tokens tokens
	models scramModels
}

// nodeUser is this node's own user name and SCRAM credential.
type nodeUser struct {
	name   string
	stored func() sasl.ScramCredential
}

func newNodeUser(mechanism string, c sasl.Credentials) *nodeUser {
	return &nodeUser{c.User, sync.OnceValue(func() sasl.ScramCredential {
		// Use the salt that an unknown user would get. A salt in another format would reveal that
		// this user exists.
		unknown := sasl.Decoy(mechanism, "", c.User, stored(&noUsers))
		// NewScramCredential fails only for an unknown mechanism.
		own, _ := sasl.NewScramCredential(mechanism, c.Password, unknown.Salt, unknown.Iterations)
		return own
	})}
}

// noUsers stands in for a real user while the cluster has no SCRAM users. A login with an unknown
// name gets a fake credential, which must be derived from some user's credential.
//
// The salt and iterations resemble those that Kafka's tools create. Clients never see this random
// salt, so they cannot predict the fake credentials.
var noUsers = metadata.UserScramCredentialRecord{Salt: []byte(strings.ToLower(rand.Text())), Iterations: sasl.MinIterations}

// find implements [sasl.ScramLookup]. For an unknown user it returns a fake credential, so that
// clients cannot tell which users exist. The cluster id is the secret from which the fake is
// derived: a SASL listener reveals that id only after a login.
func (u *scramUsers) find(name string, token bool) (c sasl.ScramCredential, user string, expiresMs int64) {
	if token && u.tokens.secret != "" {
		return u.tokens.find(u.mechanism, name)
	}
	like, found := &noUsers, (*metadata.UserScramCredentialRecord)(nil)
	secret := ""
	if u.image != nil {
		image, number := u.image(), scramNumbers[u.mechanism]
		if model := u.models.choose(image, number, name); model != nil {
			like, secret = model, image.ClusterID()
		}
		found = image.ScramCredential(number, name)
	}
	// Compute the fake credential even if the user exists, so that timing does not reveal which
	// users exist.
	decoy := sasl.Decoy(u.mechanism, secret, name, stored(like))
	switch {
	case token:
	case found != nil:
		return stored(found), name, 0
	case u.node != nil && u.node.name == name:
		return u.node.stored(), name, 0
	}
	return decoy, "", 0
}

func stored(r *metadata.UserScramCredentialRecord) sasl.ScramCredential {
	return sasl.ScramCredential{Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations}
}
