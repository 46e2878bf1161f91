package login

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"sync/atomic"

	"gregor/internal/metadata"
)

// scramModels helps to hide which SCRAM users exist. A login with an unknown name gets a fake
// challenge (see [sasl.Decoy]), which imitates the iteration count and salt format of a real user.
// scramModels chooses that user.
//
// It uses rendezvous hashing: the name gets a score for each real user, and the highest score wins.
// This has three effects:
//
//   - Iteration counts are distributed among unknown names as they are among real users.
//   - All nodes choose the same user.
//   - Adding or changing a user affects only the names for which that user wins.
//
// The scores depend on the cluster id, which unauthenticated clients do not know. They do not
// depend on any password.
type scramModels struct {
	known atomic.Pointer[scramModelList]
}

// scramModelList caches the users of one mechanism with their precomputed hash seeds.
type scramModelList struct {
	version metadata.ScramVersion
	models  []scramModel
}

type scramModel struct {
	seed [2]uint64
	user *metadata.UserScramCredentialRecord
}

// choose picks the real user on whom the fake SCRAM challenge for an unknown user name is modelled.
// It returns nil if the mechanism has no users.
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
