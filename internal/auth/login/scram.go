package login

import (
	"crypto/rand"
	"strings"
	"sync"

	"gregor/internal/auth/sasl"
	"gregor/internal/metadata"
)

// scramNumbers are the mechanisms in records and requests.
var scramNumbers = map[string]int8{sasl.ScramSHA256: 1, sasl.ScramSHA512: 2}

// scramUsers are the users of one SCRAM mechanism.
type scramUsers struct {
	mechanism string
	image     func() *metadata.Image // nil: the metadata is not there yet
	// node is the user of this node, which other nodes share. Controllers accept it too, because they must connect to each other before
	// they can read the metadata. nil: only the metadata counts.
	node   *nodeUser
	tokens tokens
	models scramModels
}

// nodeUser is the user and password of this node, as a server stores them.
type nodeUser struct {
	name   string
	stored func() sasl.ScramCredential
}

func newNodeUser(mechanism string, c sasl.Credentials) *nodeUser {
	return &nodeUser{c.User, sync.OnceValue(func() sasl.ScramCredential {
		unknown := sasl.Decoy(mechanism, "", c.User, stored(&noUsers))                             // another form of salt would show that this user exists
		own, _ := sasl.NewScramCredential(mechanism, c.Password, unknown.Salt, unknown.Iterations) // the mechanism is known
		return own
	})}
}

// noUsers is the model for unknown users while there is no other, with a salt and iterations like those of Kafka's tools. No client sees
// this salt, so its decoys need no other secret.
var noUsers = metadata.UserScramCredentialRecord{Salt: []byte(strings.ToLower(rand.Text())), Iterations: sasl.MinIterations}

// find is a [sasl.ScramLookup]. The secret of its decoys is the id of the cluster, which a listener tells only after a login.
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
	// A decoy is made for users that exist too, so that both take the same time.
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
