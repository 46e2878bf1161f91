package login

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"sync/atomic"

	"gregor/internal/metadata"
)

// scramModels chooses, for an unknown user name, the real user whose iteration count and salt
// format the decoy imitates.
//
// It uses rendezvous hashing: each real user gives the name a score, and the highest score wins. So
// iteration counts have the same distribution among unknown names as among real users, and all
// nodes choose the same user. Adding or changing a user affects only that user's share of the
// names. The scores depend on the cluster id, which unauthenticated clients do not know, and on no
// password; see [sasl.Decoy].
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

// choose returns the real user whose credential is imitated if name is unknown, or nil if the
// mechanism has no users.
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
