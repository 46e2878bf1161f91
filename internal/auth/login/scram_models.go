package login

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"sync/atomic"

	"gregor/internal/metadata"
)

// scramModels chooses the real user whose iterations and form of salt a client sees when it names a user that does not exist.
//
// Each real user gives the name a score, and the highest score wins (rendezvous hashing). So every number of iterations is as frequent among
// unknown names as among users, all nodes choose the same, and a new or changed user changes the answers for its own share of the names
// only. The scores depend on the id of the cluster, which strangers lack, and on no password: see [sasl.Decoy].
type scramModels struct {
	known atomic.Pointer[scramModelList]
}

// scramModelList is the users of one mechanism, in a form that is fast to go through.
type scramModelList struct {
	version metadata.ScramVersion
	models  []scramModel
}

type scramModel struct {
	seed [2]uint64
	user *metadata.UserScramCredentialRecord
}

// choose returns nil if the mechanism has no user.
func (m *scramModels) choose(image *metadata.Image, mechanism int8, name string) (chosen *metadata.UserScramCredentialRecord) {
	seed := seedOf(name)
	var highest uint64
	var scores rand.PCG
	for _, model := range m.list(image, mechanism) {
		scores.Seed(model.seed[0]^seed[0], model.seed[1]^seed[1])
		if score := scores.Uint64(); score >= highest {
			highest = score
			chosen = model.user
		}
	}
	return chosen
}

func (m *scramModels) list(image *metadata.Image, mechanism int8) []scramModel {
	if known := m.known.Load(); known != nil && known.version == image.ScramVersion() {
		return known.models
	}
	list := &scramModelList{version: image.ScramVersion()}
	for user := range image.ScramCredentials() {
		if user.Mechanism == mechanism {
			list.models = append(list.models, scramModel{seedOf(image.ClusterID() + user.Name + string(user.Salt)), user})
		}
	}
	m.known.Store(list)
	return list.models
}

func seedOf(text string) [2]uint64 {
	sum := sha256.Sum256([]byte(text))
	return [2]uint64{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}
